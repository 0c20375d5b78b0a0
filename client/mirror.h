// A map in memory that follows a prefix. Reading it never waits for a node.
//
//   auto settings = kvd::client::Mirror::Open(*client, "settings/");
//   if (!settings.ok()) return Complain(settings.error());
//   const auto colour = settings->Get("settings/colour");
//
// A mirror keeps its last state through any outage, and catches up by itself afterwards, also with
// a cluster that was recovered or restored. It shows only states that the prefix has had, so a
// transaction is seen whole or not at all. A key whose time is up is not shown.
//
// An outage lets the keys of live sessions expire. Afterwards the mirror therefore keeps its last
// state until those keys are back, but for at most five seconds, or until Sync().
//
// A mirror needs what a Watcher needs (watch.h). It may outlive its Client. Without
// Options::accepts_parts, it cannot follow while its prefix has a large collection or string.
//
// Threading: thread-safe. Owns a thread, on which the callbacks run. They must not destroy the
// mirror, and may read it once Open() has returned it. None runs after the destructor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "client/answers.h"
#include "client/client.h"
#include "client/result.h"
#include "common/clock.h"

namespace kvd::client {

// The new entry of each key; nullopt: the key is gone.
using MirrorChanges = std::map<std::string, std::optional<Entry>>;

struct MirrorOptions {
  // Called for each key of the first state, before Open() returns, and then whenever a key has
  // changed. `entry` is nullopt if the key is gone. The mirror does not go on until it returns.
  std::function<void(const std::string& key, const std::optional<Entry>& entry)> on_change{};

  // Called every few seconds while the mirror cannot follow, for example without a majority.
  std::function<void(const Error& error)> on_error{};

  // Shows only states that the prefix has had, each later than the one before. It may skip some.
  // If false, changes arrive sooner and cost the nodes less, but the mirror can show a part of a
  // transaction. While it keeps up, it still shows a batch whole or not at all.
  bool atomic = true;

  // Called once after each update, also of the first state, with the keys whose value or existence
  // has changed. It is not called if there are none, as for a renewal.
  std::function<void(const MirrorChanges& changes)> on_update{};
};

class MirrorCore;

class Mirror {
 public:
  // Returns once the mirror has every write that was acknowledged before the call. Fails as
  // Watcher::Next() does.
  static Result<Mirror> Open(const Client& client, std::string prefix, MirrorOptions options = {});

  Mirror(Mirror&&) noexcept;
  Mirror& operator=(Mirror&&) noexcept;
  ~Mirror();

  // `key` includes the prefix. nullopt: the key is absent.
  [[nodiscard]] std::optional<Entry> Get(std::string_view key) const;

  // A copy of all keys.
  [[nodiscard]] std::map<std::string, Entry> All() const;

  // Like Client::LockHolder(), in the state that the mirror shows.
  [[nodiscard]] std::optional<std::string> LockHolder(std::string_view key) const;

  // Waits until the mirror shows every write that was acknowledged before the call, and the
  // callbacks for them have returned. Fails with kTimedOut during an outage, with the node's
  // refusal if the mirror may not follow, and with kBadRequest in a callback.
  Result<std::monostate> Sync(CallOptions options = {}) const;

  // How long ago the mirror last learned that it follows all partitions. Two seconds at most
  // while all is well, unless the node serves very many busy prefixes.
  [[nodiscard]] Duration age() const;

 private:
  explicit Mirror(std::unique_ptr<MirrorCore> core);

  std::unique_ptr<MirrorCore> core_;
};

}  // namespace kvd::client

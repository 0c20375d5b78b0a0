// Follows a prefix or one key: first the keys that exist, then their changes, without a gap. To
// simply have the latest values in a map, use a Mirror (mirror.h).
//
//   kvd::client::Watcher watcher(*client, {.prefix = "jobs/"});
//   while (true) {
//     const auto update = watcher.Next();
//     if (!update.ok()) return Complain(update.error());
//     for (const auto& event : update->events) Handle(event);
//   }
//
// When its node fails or falls silent, a watcher goes on at another endpoint, and neither repeats
// nor skips an event. client/guide.md says what is promised about order and slow readers.
//
// A watcher needs read permission for all its keys. It may outlive its Client.
//
// Threading: confined to one thread at a time. It has no thread of its own.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/types.h"
#include "common/uuid.h"

namespace kvd::client {

// Set at most one of these. If none is set, all keys are watched.
struct WatchedKeys {
  std::string prefix{};
  std::optional<std::string> key{};
};

struct WatchOptions {
  // No state, only changes. All that begin after the first update with `caught_up` are reported.
  bool from_now = false;

  // WatchUpdate::token of an earlier watcher of the same keys, to continue behind that update. A
  // token that cannot be used is refused with BAD_REQUEST, field "resume".
  std::string resume{};

  bool omit_values = false;

  // An update comes at least this often, without events if there are none. A node that is silent
  // for three times as long, and at least for three seconds, is given up. At least 100 ms.
  Duration progress = std::chrono::seconds(1);

  // How long an outage lasts before Next() reports it. nullopt: Options::timeout. Zero: no limit,
  // and a watcher that has never reached a node says so once on stderr.
  std::optional<Duration> timeout{};

  // Deliver every change once the watcher has caught up, or fail with HISTORY_LOST. This implies
  // `same_history`.
  bool strict = false;

  // Each update ends at a state that the keys have had, so a transaction is never in two updates.
  // Unless the watch is `strict`, an update of more than 4 MiB may have only the last event of a
  // key.
  bool atomic = false;

  // The program handles kRestart. Otherwise it gets deletions with the version 0 in its place. A
  // watcher of a prefix cannot know those if it has `resume`, `from_now`, or more than 4 MiB of
  // names, and then fails with HISTORY_LOST.
  bool restarts = false;

  // Fail with HISTORY_LOST if the cluster may lack changes that the watcher has seen: it was
  // started from old copies of its data, or is another cluster.
  bool same_history = false;

  // With `atomic`, the node looks for a new state at most this often, which saves work if the
  // program needs no fresher one. The limit is ten seconds. Zero: as often as the node allows.
  Duration interval{};

  // With `atomic`, asks for WatchUpdate::snapshot. Nodes ignore this below feature level 11.
  bool snapshot_for_parts = false;

  // Deliver a large update in pieces as they arrive, so that it need not fit into memory. See
  // WatchUpdate::more. This needs `restarts`, and cannot be combined with `strict`.
  bool in_pieces = false;
};

struct WatchEvent {
  enum class Kind : uint8_t {
    kPut,
    kDeleted,
    kExpired,  // The key was removed because its time was up.

    // Only with WatchOptions::restarts. The watcher was away for longer than the log of `partition`
    // reaches, or has seen changes that the cluster has lost. Forget the keys of that partition
    // from `key` up to `end`. Those that exist follow as puts in the same update.
    kRestart,
  };

  Kind kind = Kind::kPut;
  std::string key{};
  std::string value{};
  Version version = 0;           // Grows with each event of a key, except at a restart.
  UnixMillis expires_at_ms = 0;  // 0: the key does not expire.
  PartitionId partition{};

  // The event was read from the stored state: it is part of the first state or of a restart, or
  // earlier changes of the key may be left out. Such a deletion may be of a key that was absent.
  bool catching_up = false;
  std::string end{};  // Only for kRestart. Exclusive; empty: no bound.

  // As in Entry.
  bool has_parts = false;
  std::string root{};

  // The put has changed only the expiry time. False if that is not known, as with `catching_up`.
  bool renewal = false;
};

// Events in their order. Those of one batch are in one update, unless they are `catching_up`.
struct WatchUpdate {
  std::vector<WatchEvent> events{};
  std::string token{};  // Opaque bytes for WatchOptions::resume. Save them after the events.

  // Every write that was acknowledged before the watcher last connected has been reported.
  bool caught_up = false;
  UnixMillis as_of_ms = 0;  // The cluster's time up to which changes are reported. 0: not known.
  Uuid cluster_id{};        // Another one than before means that all partitions restart.

  // Only of an atomic watch: the partitions' times in this state, as far as they have changed. A
  // key whose `expires_at_ms` is not after its partition's time is absent, though kExpired comes
  // later.
  std::map<PartitionId, UnixMillis> times_ms{};

  // Set with WatchOptions::snapshot_for_parts if an event has parts. As PartsReadOptions::cut, it
  // reads them in the state of this update. It lasts for a minute after its last use. Do not
  // release it, because watchers share it.
  std::string snapshot{};

  // Only with WatchOptions::in_pieces: further pieces of this update follow, and only the last one
  // has the fields from `token` to `snapshot`.
  bool more = false;

  // Only with WatchOptions::in_pieces: this is not the first piece of its update. If it is false
  // although the last piece had `more`, the connection was lost: drop the earlier pieces.
  bool continues = false;
};

class WatchSession;

class Watcher {
 public:
  // Sends no request yet.
  Watcher(const Client& client, WatchedKeys keys, WatchOptions options = {});

  Watcher(Watcher&&) noexcept;
  Watcher& operator=(Watcher&&) noexcept;
  ~Watcher();

  // Waits for the next update. Fails at once with HISTORY_LOST or if a node refuses the watch for
  // good, and with the latest cause if no node has served it for WatchOptions::timeout. After any
  // error the next call goes on where the last update ended; IsOutage() says whether that is worth
  // while.
  Result<WatchUpdate> Next();

  // Like Next(), but returns nullopt after `wait`. Connecting may take up to two seconds longer.
  Result<std::optional<WatchUpdate>> NextWithin(Duration wait);

 private:
  std::unique_ptr<WatchSession> session_;
};

}  // namespace kvd::client

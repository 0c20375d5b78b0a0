// The keys of a Mirror, and how updates change them. An update can be *staged*: the table then
// knows the newest state, but goes on showing the one from before.
//
// Pure. Threading: a value.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/mirror.h"
#include "client/watch.h"

namespace kvd::client {

class MirrorTable {
 public:
  // The keys that an update has changed, in order. nullopt: the key is gone.
  using Changes = std::vector<std::pair<std::string, std::optional<Entry>>>;

  // An atomic table removes a key when the time of its partition has reached its expiry time.
  explicit MirrorTable(bool is_atomic = false) : is_atomic_(is_atomic) {}

  // Adds each change to `changes`, and sets `updated` to the keys whose value or existence differs
  // afterwards. Either may be null. REQUIRES: nothing is staged.
  void Apply(WatchUpdate update, Changes* changes, MirrorChanges* updated = nullptr);

  // Takes the update in, but leaves Get() and All() as they are.
  void Stage(WatchUpdate update);

  // Whether a shown key with an expiry time up to `time` has vanished in the staged updates, other
  // than by a deletion that the watch has seen happen.
  [[nodiscard]] bool LacksKeyExpiringBy(UnixMillis time) const;

  // Shows the staged updates as one. `changes` gets each key at most once.
  void ShowStaged(Changes* changes, MirrorChanges* updated);

  // The next updates are those of a new watch from the state. Keys that they do not bring are
  // removed once it has caught up.
  void BeginAnew();

  [[nodiscard]] std::optional<Entry> Get(std::string_view key) const;
  [[nodiscard]] std::map<std::string, Entry> All() const;

 private:
  struct Held {
    Entry entry;
    UnixMillis expires_at = 0;
    PartitionId partition;
  };
  using Keys = std::set<std::string, std::less<>>;

  // What a call of Change() notes.
  struct Notes {
    Changes* changes = nullptr;  // May be null.
    bool keeps_before = false;   // It fills `before_` and `vanished_`.
  };

  void Change(WatchUpdate update, Notes notes);
  void Put(WatchEvent event, Notes notes);
  void Erase(const std::string& key, Notes notes);
  void EraseExpired(Notes notes);

  // Returns null if the shown state lacks the key.
  [[nodiscard]] const Held* FindShown(std::string_view key) const;
  [[nodiscard]] bool IsShown(const Held& held) const {
    return is_atomic_ || held.expires_at == 0 || held.expires_at > shown_as_of_;
  }

  bool is_atomic_;
  std::map<std::string, Held, std::less<>> keys_;
  std::set<std::pair<PartitionId, std::string_view>> by_partition_;  // Points into `keys_`.
  Keys unconfirmed_;                                                 // Since BeginAnew().
  std::set<std::tuple<PartitionId, UnixMillis, std::string_view>> by_expiry_;
  UnixMillis as_of_ = 0;
  std::map<PartitionId, UnixMillis> times_;  // Only an atomic watch has them.

  // How the shown state differs from the members above, while updates are staged.
  std::map<std::string, std::optional<Held>, std::less<>> before_;  // nullopt: the key was absent.
  Keys vanished_;  // They were erased, and not by a deletion that the watch has seen happen.
  UnixMillis shown_as_of_ = 0;
};

}  // namespace kvd::client

// The keys of a Mirror, and how updates change them.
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
  // afterwards. Either may be null.
  void Apply(WatchUpdate update, Changes* changes, MirrorChanges* updated = nullptr);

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

  // Where one call of Apply() notes what it does. Either may be null.
  struct Notes {
    Changes* changes = nullptr;
    MirrorChanges* before = nullptr;  // What each key had before its first change.
  };

  void Put(WatchEvent event, Notes notes);
  void Erase(const std::string& key, Notes notes);
  void EraseExpired(Notes notes);
  void KeepDifferences(MirrorChanges& before) const;
  [[nodiscard]] bool IsShown(const Held& held) const {
    return is_atomic_ || held.expires_at == 0 || held.expires_at > as_of_;
  }

  bool is_atomic_;
  std::map<std::string, Held, std::less<>> keys_;
  std::set<std::pair<PartitionId, std::string_view>> by_partition_;  // Points into `keys_`.
  Keys unconfirmed_;                                                 // Since BeginAnew().
  UnixMillis as_of_ = 0;

  // Only of an atomic table.
  std::map<PartitionId, UnixMillis> times_;
  std::set<std::tuple<PartitionId, UnixMillis, std::string_view>> by_expiry_;
};

}  // namespace kvd::client

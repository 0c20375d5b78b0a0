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
#include <utility>
#include <vector>

#include "client/answers.h"
#include "client/watch.h"

namespace kvd::client {

class MirrorTable {
 public:
  // The keys that an update has changed, in order. nullopt: the key is gone.
  using Changes = std::vector<std::pair<std::string, std::optional<Entry>>>;

  // Adds what has changed to `changes`, unless that is null.
  void Apply(WatchUpdate update, Changes* changes);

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

  void Put(WatchEvent event, Changes* changes);
  void Erase(const std::string& key, Changes* changes);
  [[nodiscard]] bool IsShown(const Held& held) const {
    return held.expires_at == 0 || held.expires_at > as_of_;
  }

  std::map<std::string, Held, std::less<>> keys_;
  std::set<std::pair<PartitionId, std::string_view>> by_partition_;  // Points into `keys_`.
  Keys unconfirmed_;                                                 // Since BeginAnew().
  UnixMillis as_of_ = 0;
};

}  // namespace kvd::client

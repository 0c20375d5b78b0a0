// Makes sure that a watch reports every deletion, and a strict one every change, or else fails. It
// checks each update before the program gets it, and replaces restarts by deletions. The rules are
// in proto/README.md, under "Watching".
//
// Pure. Threading: confined to one thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/error.h"
#include "client/watch.h"
#include "client/watch/restart.h"

namespace kvd::client {

// Returns a token of WatchUpdate as the node has sent it.
[[nodiscard]] std::string NodeToken(std::string token);

class WatchFilter {
 public:
  WatchFilter(const WatchedKeys& keys, const WatchOptions& options);

  // Returns HISTORY_LOST if the program must not get `update`.
  [[nodiscard]] std::optional<Error> Check(const WatchUpdate& update) const;

  // Changes `update` to what the program gets. REQUIRES: Check() has passed it.
  void Apply(WatchUpdate& update);

 private:
  // Notes the events, and replaces their restarts by deletions. REQUIRES: `known_` is set.
  void Track(std::vector<WatchEvent>& events);
  void Note(const WatchEvent& event);

  const bool is_strict_;
  const bool tells_restarts_;
  bool has_caught_up_;

  // The keys that the program may have. nullopt if they are not all known.
  std::optional<std::set<PartitionAndKey>> known_;
  size_t known_bytes_ = 0;

  // The single watched key until its first event, if the program may have that key from earlier.
  std::optional<std::string> unseen_key_;
};

}  // namespace kvd::client

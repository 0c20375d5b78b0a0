// Decides in which order a copy writes the keys of event logs. A reader of the target must never
// find a counter whose events are still to come, or a gap that the source does not have.
//
// Any key with a tag and the form of an event counts as an event, and the key that it names as its
// counter. That is harmless for other data, because only the order of the writes changes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/replicate/key_change.h"

namespace kvd::kvctl {

// Returns the name of the log if `key` is one of its events. The result points into `key`.
[[nodiscard]] std::optional<std::string_view> LogOfEventKey(std::string_view key);

// Returns nullopt unless `change` writes a value that a counter can have.
[[nodiscard]] std::optional<uint64_t> CounterOf(const KeyChange& change);

struct WriteOrder {
  using Changes = std::vector<const KeyChanges::value_type*>;

  Changes unordered;
  std::map<std::string_view, Changes> logs;  // The changes of each log, in the order of the writes.
};

// The order of a log is: the deletions of a trim, the oldest first; the new events; the counter;
// and the deletions beyond a counter that has gone back, the newest first. Changes with parts are
// left out. The result points into `changes`.
[[nodiscard]] WriteOrder OrderOfWrites(const KeyChanges& changes);

// A large update is written in several pieces, and a counter may be in an earlier piece than some
// of its events. This moves each counter to the last piece that has events of its log. It holds the
// names of the update's logs in memory.
class CounterDelay {
 public:
  // Call this for all pieces first.
  void Survey(const KeyChanges& piece);

  // Then call this for the same pieces, in the same order.
  void Rearrange(KeyChanges& piece);

 private:
  std::map<std::string, uint64_t, std::less<>> last_piece_;  // By the name of the log.
  KeyChanges delayed_;
  uint64_t surveyed_ = 0;
  uint64_t rearranged_ = 0;
};

}  // namespace kvd::kvctl

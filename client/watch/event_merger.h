// Bounds the memory of an open update of an atomic watch. A watcher that is slower than the writers
// gets many events of each key before its update ends, and only the last one matters for the state.
// The rule is in proto/README.md, under "Watching".
//
// Pure. Threading: confined to one thread at a time.
#pragma once

#include <cstddef>
#include <vector>

#include "client/watch.h"

namespace kvd::client {

// One object serves one update.
class EventMerger {
 public:
  // Events are merged only if their keys and values exceed this.
  static constexpr size_t kThresholdBytes = size_t{4} << 20U;

  // Call this after appending to `events`. Once they have doubled in size since the last merge, it
  // drops every event of a key that has a later one. Restarts stay, and so does the order.
  void MergeIfLarge(std::vector<WatchEvent>& events);

 private:
  void CountNew(const std::vector<WatchEvent>& events);

  size_t counted_events_ = 0;  // How many events `bytes_` covers.
  size_t bytes_ = 0;
  size_t bytes_after_merge_ = 0;
};

}  // namespace kvd::client

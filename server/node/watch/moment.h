// A state that the keys of a watch have had: where the log of each of their partitions stood.
//
// Pure values.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/watch/snapshot_lease.h"

namespace kvd::node {

struct Moment {
  struct Place {
    PartitionId partition;
    Index index = 0;
    UnixMillis time = 0;  // Of that entry.
  };

  uint64_t number = 0;             // A node numbers its moments in the order in which holds begin.
  UnixMillis as_of = 0;            // It has all changes before this time.
  std::vector<Place> places = {};  // Of one partition, or of all in their order.

  // If it is set, the owners keep the state, so a watcher can reach it however far behind it is.
  std::shared_ptr<SnapshotLease> snapshot = nullptr;

  [[nodiscard]] Index IndexOf(PartitionId partition) const {
    return places[places.size() == 1 ? 0 : partition.value].index;
  }
};
using MomentPtr = std::shared_ptr<const Moment>;

}  // namespace kvd::node

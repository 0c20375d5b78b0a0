// Which index the log of a partition had at which time, so that an owner can turn a base that is a
// time into an index (request_base.h). Recent times are known more exactly.
//
// A timeline lives in memory, and begins anew after a restart or a snapshot. A client's base may be
// older than that. Replicas therefore send one of their older points with every vote.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <vector>

#include "common/types.h"
#include "server/node/core/messages.h"

namespace kvd::node {

class Timeline {
 public:
  // Points that are closer than this are merged.
  static constexpr UnixMillis kResolutionMs = 128;

  // This replica has applied the entry.
  void Add(LogTime applied);

  // Another replica has applied the entry.
  void Insert(LogTime landmark);

  // An entry after which the partition's time was still before `time`; 0: none is known.
  [[nodiscard]] Index IndexBefore(UnixMillis time) const;

  // The latest point that is older than the bases in use, or else the oldest point.
  [[nodiscard]] LogTime Landmark() const;

  [[nodiscard]] bool empty() const { return points_.empty(); }

 private:
  void ThinOut();

  std::vector<LogTime> points_;  // In order of index, and so of time.
};

}  // namespace kvd::node

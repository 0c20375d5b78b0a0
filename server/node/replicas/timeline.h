// Maps a partition's time to log indexes, so that an owner can convert a request base from a time
// to an index (request_base.h). Recent times have a finer resolution.
//
// A timeline is kept in memory and starts empty after a restart or a snapshot. A new leader may
// thus get a base that predates its timeline, so voters send it an older point with their votes.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <vector>

#include "common/types.h"
#include "server/node/core/messages.h"

namespace kvd::node {

class Timeline {
 public:
  // Points (pairs of log index and time) that are closer in time than this are merged.
  static constexpr UnixMillis kResolutionMs = 128;

  // Adds an entry that this replica has applied.
  void Add(LogTime applied);

  // Adds an entry that another replica has applied.
  void Insert(LogTime landmark);

  // The index of the latest known entry whose partition time is before `time`; 0: none is known.
  [[nodiscard]] Index IndexBefore(UnixMillis time) const;

  // The point to send with votes: the newest one that is older than any base time that clients may
  // still use in request ids. If no point is that old, returns the oldest.
  [[nodiscard]] LogTime Landmark(UnixMillis now) const;

  [[nodiscard]] bool empty() const { return points_.empty(); }

 private:
  void ThinOut();

  std::vector<LogTime> points_;  // Known (index, time) pairs, sorted by index and thus by time.
};

}  // namespace kvd::node

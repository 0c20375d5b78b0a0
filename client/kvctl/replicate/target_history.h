// Notices that the target of a copy has lost writes that it had acknowledged.
//
// A *mark* is the token of a `same_history` watch on the target. It stands for all writes that were
// acknowledged before it was taken, and the target refuses it if it has lost one of them. The watch
// is of a prefix that is hardly used, inside that of the copy, so it needs no further right.
//
// Writes behind the last mark can be lost without a refusal, but only if nodes were restarted.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct TargetMark {
  std::string token{};
  bool has_lost = false;    // The target lacks writes from before the last mark, or cannot tell.
  Duration least_uptime{};  // Of the nodes that run, after the mark was taken.
  UnixMillis time = 0;      // The time by which the target's keys expire. 0: not known.
};

// Waits until all partitions of `prefix` serve, and takes a mark. `last` is the token of the last
// one, or empty.
Result<TargetMark> MarkTarget(CopyMonitor& monitor, const std::string& prefix,
                              const std::string& last);

// Warns of a mark's `has_lost`, and makes `state` that of a copy which needs a repair.
void OnTargetWentBack(CopyMonitor& monitor, CopyState& state);

}  // namespace kvd::kvctl

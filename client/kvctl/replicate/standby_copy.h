// Makes the target of a copy a standby (common/standby.h), and runs the copy.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>

#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/rollout.h"
#include "client/kvctl/replicate/copy_monitor.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/watch/state_file.h"

namespace kvd::kvctl {

// As Replicator::Run(). A copy without an id gets one, in `state` and `file`, and keeps it unless
// the target has refused it. REQUIRES: as for a Replicator.
Result<> CopyToStandby(CopyMonitor& monitor, UndoRecorder& recorder, StateFile& file,
                       CopyState& state, bool once);

// Finishes the update that an earlier process has stored beside `file`, if there is one, and then
// changes `state` as `file` was changed. This needs only the target, and pins its session.
Result<> FinishInterruptedUpdate(CopyMonitor& monitor, const CommandLine& line, StateFile& file,
                                 CopyState& state);

// Also holds for a node that is down: it owns nothing, and must not keep a copy from starting.
[[nodiscard]] NodePredicate EnforcesStandbys(uint32_t revision);

// Tells the standby of a copy that needs a repair that it is incomplete. It does not need the
// source. REQUIRES: the target's session is pinned to the cluster of `state`.
Result<> ReportLossToStandby(CopyMonitor& monitor, const CopyState& state);

}  // namespace kvd::kvctl

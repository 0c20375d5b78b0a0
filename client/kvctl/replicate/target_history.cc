#include "client/kvctl/replicate/target_history.h"

#include <algorithm>
#include <utility>

#include "client/kvctl/transfer/cluster_clock.h"
#include "client/kvctl/watch/patient_watch.h"

namespace kvd::kvctl {
namespace {

// Sets the mark's token and time. No text has the byte 0xff, and keys that have it do no harm.
Result<> WatchForMark(CopyMonitor& monitor, const std::string& prefix, const std::string& last,
                      TargetMark& mark) {
  auto update = monitor.CatchUp(monitor.target(), prefix + '\xff', last);
  if (!update.ok() && HasReason(update.status(), Reason::kKeyTooLarge)) {
    update = monitor.CatchUp(monitor.target(), prefix, last);
  }
  if (!update.ok()) return update.status();
  mark.token = std::move(update->token);
  mark.time = update->as_of_ms;
  return Ok();
}

bool ShowsLostHistory(const Failure& failure) {
  return HasReason(failure, Reason::kHistoryLost) || IsRefusedToken(failure);
}

Duration LeastUptime(const client::ClusterStatus& status) {
  Duration least = Duration::max();
  for (const client::NodeStatus& node : status.nodes) {
    const bool runs = node.state == client::NodeState::kUp || node.name == status.answered_by;
    if (runs && node.load) least = std::min(least, node.load->uptime);
  }
  return least;
}

}  // namespace

Result<TargetMark> MarkTarget(CopyMonitor& monitor, const std::string& prefix,
                              const std::string& last) {
  TargetMark mark;
  if (!last.empty()) {
    const Result<> resumed = WatchForMark(monitor, prefix, last, mark);
    if (!resumed.ok() && !ShowsLostHistory(resumed.status())) return resumed;
    mark.has_lost = !resumed.ok();
  }
  if (mark.token.empty()) KVD_RETURN_IF_ERROR(WatchForMark(monitor, prefix, "", mark));

  KVD_ASSIGN_OR_RETURN(const auto status, monitor.StatusOf(monitor.target()));
  monitor.target().outage.OnSuccess();
  mark.least_uptime = LeastUptime(status);
  // The time of partitions stays ahead after their nodes' clocks were corrected.
  mark.time = std::max(mark.time, TimeOfCluster(status).value_or(0));
  return mark;
}

void OnTargetWentBack(CopyMonitor& monitor, CopyState& state) {
  monitor.Warn("TARGET_WENT_BACK",
               "the target may have lost writes, as after a start from old snapshots. The copy is "
               "not complete until all keys are compared with the source, and mended");
  monitor.OnCopyLost();
  state.as_of_ms = 0;
  state.needs_sweep = state.needs_repair = true;
}

}  // namespace kvd::kvctl

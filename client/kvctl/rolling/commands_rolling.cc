#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/rolling/commands.h"
#include "client/kvctl/rolling/rolling_run.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

Result<RollingRequest> RollingRequestOf(const CommandLine& line) {
  const size_t names = line.arguments_before_dashes.value_or(line.arguments.size());
  if (names == line.arguments.size()) {
    return UsageFailure("rolling: the command goes after --: kvctl rolling [NODE...] -- COMMAND");
  }
  const auto dashes = line.arguments.begin() + static_cast<ptrdiff_t>(names);
  RollingRequest request{.nodes = {line.arguments.begin(), dashes},
                         .command = {dashes, line.arguments.end()}};
  KVD_RETURN_IF_ERROR(
      TakeOption(line, "node-timeout", config::ParseDuration, request.node_timeout));
  if (request.node_timeout == Duration::zero()) {
    return UsageFailure("rolling: --node-timeout must be longer than 0");
  }
  if (line.Has("settle")) {
    KVD_RETURN_IF_ERROR(
        TakeOption(line, "settle", config::ParseDuration, request.settle.emplace()));
  }
  for (const char* option : {"start-over", "no-lock"}) {
    if (!line.Has("continue") || !line.Has(option)) continue;
    return UsageFailure(
        fmt::format("rolling: --continue does not go with --{}; give one of them", option));
  }
  return request;
}

Result<> CheckNodesToRoll(const RollingRequest& request, const client::ClusterStatus& status) {
  std::vector<std::string> members;
  for (const client::NodeStatus& node : status.nodes) members.push_back(node.name);
  for (const std::string& node : request.nodes) {
    if (FindMemberToRoll(status, node) != nullptr) continue;
    return NotFoundFailure(
        fmt::format("there is no node {}, so no command was run; the members "
                    "are {}",
                    config::InQuotes(node), fmt::join(members, ", ")));
  }
  return Ok();
}

// Sets `signal` if one has ended the run. The lock is released when this returns.
Result<> RollUnderLock(Session& session, const CommandLine& line, const RollingRequest& request,
                       const client::ClusterStatus& status, int& signal) {
  const Interruption interruption;
  RollingStore store(session, status.cluster_id.value_or(Uuid{}));
  RollingRun run(session, request, store, interruption, status);
  Result<> result = line.Has("no-lock") ? Ok() : store.Lock();
  if (result.ok() && line.Has("continue")) result = run.Resume();
  if (result.ok()) result = run.Run();
  signal = run.signal();
  return result;
}

Result<> RunRolling(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const RollingRequest request, RollingRequestOf(line));
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return status.error();
  if (!status->cluster_id || !status->waiting_for.empty()) {
    return FromReason(Reason::kNodeJoining,
                      "the cluster is not founded yet; wait with kvctl wait --ready");
  }
  KVD_RETURN_IF_ERROR(CheckNodesToRoll(request, *status));
  // A timeout from an environment variable or a context is for single calls, not for this run.
  if (!line.Has("timeout")) session.LiftTimeout();
  // The given endpoint will be restarted too, so the run needs the other nodes' addresses.
  session.Pin(*status->cluster_id);
  session.Widen(*status);

  int signal = 0;
  Result<> result = RollUnderLock(session, line, request, *status, signal);
  if (signal == 0) return result;
  session.Report(result);
  EndBySignal(signal);
}

constexpr std::string_view kRollingHelpText =
    "Runs COMMAND once for each NODE, or for every member if you name none. kvctl\n"
    "first waits until the node can be stopped safely. After COMMAND, it waits until\n"
    "the node has restarted and caught up. The node is in maintenance during this\n"
    "time, so it is not removed automatically. A node that returns with another\n"
    "release must stay up for 60 s, or for --settle, before the next one is stopped.\n"
    "\n"
    "In the arguments, {node} and {host} are replaced with the node's name and host.\n"
    "COMMAND also gets the variables KVCTL_ROLLING_NODE, KVCTL_ROLLING_HOST and\n"
    "KVCTL_ROLLING_ADDRESS. It gets no standard input.\n"
    "\n"
    "The run stops at the first failure, and lists the remaining nodes. To continue,\n"
    "repeat it within a day, on any machine, with --continue before the --.\n"
    "\n"
    "If COMMAND fails, kvctl exits with the same code. Its own exit codes include:\n"
    "  3    a node is unknown\n"
    "  4    another run is in progress\n"
    "  10   the cluster can never stay available without one of its nodes\n"
    "  12   a wait timed out, a node restarted again, or releases differ at the end";

}  // namespace

CommandSpec RollingCommand() {
  return {
      .name = "rolling",
      .run = RunRolling,
      .usage = "[NODE...] -- COMMAND [ARGUMENT...]",
      .text = "restart or upgrade the nodes one at a time",
      .more = kRollingHelpText,
      .examples = {"kvctl rolling -- ssh root@{host} systemctl restart kvd@{node}",
                   "kvctl rolling n2 --node-timeout 1h -- ssh root@{host} shutdown -r +1"},
      .max_arguments = CommandSpec::kAnyNumber,
      .choices = "NODE",
      .options = {{"node-timeout", 0, "DUR", "", "limit for COMMAND and each wait (default 15m)"},
                  {"settle", 0, "DUR", "", "how long each restarted node must stay up"},
                  {"continue", 0, "", "", "skip the nodes that an unfinished run has done"},
                  {"start-over", 0, "", "", "skip no node (default)"},
                  {"no-lock", 0, "", "", "store no lock or progress, as for a standby"}}};
}

}  // namespace kvd::kvctl

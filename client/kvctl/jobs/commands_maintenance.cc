// maintenance: keeps a node that is down on purpose from being removed.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string>

#include "client/admin.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/jobs/commands.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/term/escape.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The maintenance holds once it is stored, but the asked node learns of it a moment later. Waits
// for that, so that the next `kvctl status` agrees. A node that stays behind is no failure.
// The answer has no epoch, so an equal maintenance of the last second passes for this one.
void AwaitInStatus(Session& session, const std::string& name, Duration duration) {
  constexpr Duration kLongestWait = std::chrono::seconds(5);
  constexpr Duration kInterval = std::chrono::milliseconds(20);
  constexpr Duration kClockTolerance = std::chrono::seconds(1);
  const Stopwatch waited;
  const auto shows_it = [&](const client::NodeStatus& node) {
    return node.name == name &&
           std::chrono::abs(node.maintenance_left - duration) <= waited.Elapsed() + kClockTolerance;
  };
  (void)JobRetrier(session, kInterval).Await([&](Duration timeout) {
    const auto status = session.cluster().GetStatus({.timeout = timeout});
    const bool is_over = !status.ok() || std::ranges::any_of(status->nodes, shows_it) ||
                         waited.Elapsed() >= kLongestWait;
    return is_over ? PollResult::Done() : PollResult::NotYet(NotDoneInTime());
  });
}

Result<> PlanMaintenance(Session& session, const CommandLine& line) {
  Duration duration = std::chrono::hours(line.Has("end") ? 0 : 1);
  if (line.Has("for") && line.Has("end")) {
    return UsageFailure("maintenance: give either --for or --end");
  }
  KVD_RETURN_IF_ERROR(TakeOption(line, "for", config::ParseDuration, duration));
  if (line.Has("for") && duration == Duration::zero()) {
    return UsageFailure("maintenance: --for must be longer than 0; --end ends the maintenance");
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto set =
      client::Admin(session.cluster())
          .SetMaintenance(line.arguments[0], duration, {.timeout = session.TimeLeft()});
  if (!set.ok()) return set.error();
  AwaitInStatus(session, line.arguments[0], duration);
  const std::string node = Visible(line.arguments[0]);
  if (session.json()) {
    const nlohmann::ordered_json object{{"node", node}, {"left_ms", Milliseconds(duration)}};
    return session.Print(object.dump() + "\n");
  }
  if (line.Has("end")) return session.PrintUnlessQuiet(node + " is not in maintenance\n");
  return session.PrintUnlessQuiet(
      fmt::format("{0} is in maintenance for {1}; before you stop it: kvctl wait --can-stop {0}\n",
                  node, config::FormatDuration(duration)));
}

}  // namespace

CommandSpec MaintenanceCommand() {
  return {.name = "maintenance",
          .run = PlanMaintenance,
          .usage = "NODE [--for TIME | --end]",
          .text = "let a node be down without being removed",
          .more =
              "The cluster normally removes a node that has been down for longer than\n"
              "topology.remove_after. This command suspends that rule for one node, which may\n"
              "already be down. The maintenance ends automatically when its time is up. Repeat\n"
              "the command to set a new duration.\n"
              "\n"
              "The exit code is 10 if the node is already being removed.",
          .examples = {"kvctl maintenance n2 --for 2h", "kvctl maintenance n2 --end"},
          .min_arguments = 1,
          .max_arguments = 1,
          .choices = "NODE",
          .options = {{"for", 0, "TIME", "", "duration from now (default 1h, at most 30d)"},
                      {"end", 0, "", "", "end the maintenance now"}}};
}

}  // namespace kvd::kvctl

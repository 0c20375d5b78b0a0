// prefer: puts the owners of the partitions where the application is.

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>

#include "client/admin.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/health/preference.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/status/commands.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

struct OwnersView {
  client::ClusterStatus status;
  client::Ring ring;
};

Result<OwnerPreference> PreferenceOf(const CommandLine& line) {
  const std::string* zone = line.Value("zone");
  if (line.arguments.size() + (zone != nullptr ? 1 : 0) + (line.Has("none") ? 1 : 0) != 1) {
    return UsageFailure(
        "prefer: give one of NODE, --zone ZONE and --none; kvctl status shows what is preferred");
  }
  const OwnerPreference preference{.node = line.arguments.empty() ? "" : line.arguments[0],
                                   .zone = zone != nullptr ? *zone : ""};
  if (preference.is_set() || line.Has("none")) return preference;
  return UsageFailure("prefer: the name is empty; to spread the owners evenly, give --none");
}

Result<OwnersView> FetchOwners(Session& session) {
  auto status = session.cluster().GetStatus({.timeout = PollTimeout(session)});
  if (!status.ok()) return status.error();
  auto ring = session.cluster().GetRing({.timeout = PollTimeout(session)});
  if (!ring.ok()) return ring.error();
  return OwnersView{*std::move(status), *std::move(ring)};
}

Result<OwnersView> AwaitOwners(Session& session, const OwnerPreference& preference) {
  constexpr Duration kDefaultWait = std::chrono::seconds(30);
  const LastWords words(InterruptedText(session, "the preference is stored; see kvctl ring"));
  session.LiftDefaultTimeout();
  const Stopwatch waited;
  std::string obstacle = "no node has shown it yet";
  while (session.settings().timeout_given ? !session.IsOutOfTime()
                                          : waited.Elapsed() < kDefaultWait) {
    auto view = FetchOwners(session);
    if (view.ok() && view->ring.preference == preference) {
      const size_t left = CountOwnersToMove(view->ring, view->status);
      if (left == 0) return view;
      obstacle = fmt::format(
          "the owners of {} have yet to move. A node that has restarted or failed lately gets them "
          "within 10 "
          "minutes of health",
          Plural(left, "partition"));
    } else if (view.ok()) {
      obstacle = fmt::format("{} shows another one: {}", view->status.answered_by,
                             view->ring.preference.ToString());
    }
    Rest(session, kJobInterval);
  }
  return NotDoneInTime(fmt::format("the setting is stored, but {}; see kvctl ring", obstacle));
}

Result<> ReportOwners(Session& session, const OwnerPreference& preference, const OwnersView& view,
                      bool is_plan) {
  const size_t all = view.ring.partitions.size();
  const size_t left_out = CountLeftOut(preference, view.ring);
  const std::string why = WhyPassedOver(preference, view.status);
  if (!why.empty()) session.Warn("PASSED_OVER", why + "; other nodes own the partitions meanwhile");
  if (session.json()) {
    nlohmann::ordered_json object{{"plan", is_plan}, {"partitions", all}, {"left_out", left_out}};
    AddPreference(preference, object);
    return session.Print(object.dump() + "\n");
  }
  const char* verb = is_plan ? "would be" : "is";
  if (!preference.is_set()) {
    return PrintSummary(
        session, fmt::format("no node {} preferred: the ring spreads the owners evenly\n", verb));
  }
  std::string text =
      fmt::format("{} {} the preferred owner of {} of {}\n", Visible(preference.ToString()), verb,
                  all - left_out, Plural(all, "partition"));
  if (left_out > 0) {
    text += fmt::format("left out: {} without a replica there; no replica moves\n",
                        Plural(left_out, "partition"));
  }
  return PrintSummary(session, text);
}

Result<> Prefer(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const OwnerPreference preference, PreferenceOf(line));
  KVD_RETURN_IF_ERROR(session.Connect());
  const bool is_plan = line.Has("plan");
  const client::Admin admin(session.cluster());
  const client::CallOptions call{.timeout = session.TimeLeft()};
  const auto set =
      is_plan ? admin.ValidatePreference(preference, call) : admin.SetPreference(preference, call);
  if (!set.ok()) return set.error();
  KVD_ASSIGN_OR_RETURN(const OwnersView view,
                       is_plan ? FetchOwners(session) : AwaitOwners(session, preference));
  return ReportOwners(session, preference, view, is_plan);
}

}  // namespace

CommandSpec PreferCommand() {
  return {
      .name = "prefer",
      .run = Prefer,
      .usage = "NODE | --zone ZONE | --none [--plan]",
      .text = "move partition owners close to your application",
      .more =
          "Makes the node, or the nodes of the zone, the owner of every partition of which\n"
          "they have a replica. The owner serves the reads and writes of a partition. No\n"
          "replicas are moved, and all keys stay available. A preferred node that is down\n"
          "or unhealthy is skipped until it recovers.\n"
          "\n"
          "kvctl waits up to 30 seconds, or until --timeout, for the ownership to move. If\n"
          "it has not moved by then, the exit code is 12, but the preference is still\n"
          "saved.",
      .examples = {"kvctl prefer n1", "kvctl prefer --zone east --plan", "kvctl prefer --none"},
      .max_arguments = 1,
      .choices = "NODE",
      .options = {
          {.name = "zone", .value = "ZONE", .text = "prefer the nodes of this zone", .once = true},
          {"none", 0, "", "", "spread the owners evenly, as in a new cluster"},
          {"plan", 0, "", "", "only show the plan, and change nothing"}}};
}

}  // namespace kvd::kvctl

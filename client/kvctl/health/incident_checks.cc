// Checks the faults that nodes remember, and the paths that were tested for large packets.

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/paths.h"
#include "client/kvctl/health/service_hints.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

// The formats of `what` and `next`, in the order of Incident::Kind. {0} is the node, {1} and {2}
// are the incident's `node` and `detail`, {3} says how often and when, and {4} names the log.
// The limit of snapshots has a check of its own.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kIncidentTexts = {{
    {"{0} has crashed {3}",
     "find why {0} ends ({4}; dmesg for a lack of memory), then restart it in order"},
    {"{0} has paused {3}",
     "find why {0} does not run (CPU limits, swap, a busy host), then restart it in order"},
    {"the link between {0} and {1} has broken {3}",
     "check cables, firewalls and the MTU between {0} and {1}"},
    {"{0} turns clients away at limits.max_connections",
     "close unused connections at {0} (ss -tn), or raise the limit that {4} names"},
    {"the disk of {0} has no inodes left, so {0} stops at its next new file",
     "delete files of other programs on the disk of {0} (df -i)"},
    {"a second process, at {2}, has the name {1}",
     "stop the process at {2}, or on a copy of that host, whose log says \"name {1} is in use\", "
     "unless it is to replace {1}"},
}};

// A link counts once, and only if both ends report it: otherwise the silent end was paused.
bool IsShown(const Incident& incident, const client::NodeStatus& node, const Survey& survey) {
  using enum Incident::Kind;
  // What an absent node has last said of its clients and of other processes may be long over.
  if (incident.kind == kConnectionLimit || incident.kind == kDuplicateName) return Reports(node);
  if (incident.kind != kBrokenLink) return true;
  const auto peer =
      std::ranges::find(survey.status.nodes, incident.node, &client::NodeStatus::name);
  if (peer == survey.status.nodes.end() || !peer->load || peer->name < node.name) return false;
  return std::ranges::any_of(peer->load->incidents, [&](const Incident& each) {
    return each.kind == incident.kind && each.node == node.name;
  });
}

void CheckIncidents(const Survey& survey, const client::NodeStatus& node, Health& health) {
  if (!node.load) return;
  for (const Incident& each : node.load->incidents) {
    const size_t index = static_cast<size_t>(each.kind) - 1;
    if (index >= kIncidentTexts.size() || !IsShown(each, node, survey)) continue;
    const std::string when = fmt::format("{} times in {}, last {} ago", each.count,
                                         FormatAge(each.first_ago - each.last_ago),
                                         FormatAge(each.last_ago + node.silent));
    const auto fill = [&](std::string_view text) {
      return fmt::format(fmt::runtime(text), node.name, each.node, each.detail, when,
                         HintsFor(survey.status, node.name).log);
    };
    const std::string what = fill(kIncidentTexts.at(index).first);
    if (!each.is_ongoing) {
      health.AddAdvice({.node = node.name, .what = what + ", and not since"});
    } else if (std::ranges::count(health.findings, what, &Finding::what) == 0) {
      health.AddWrong({.cause = Finding::Cause::kIncident,
                       .node = each.kind == Incident::Kind::kDuplicateName ? each.node : node.name,
                       .what = what,
                       .next = fill(kIncidentTexts.at(index).second)});
    }
  }
}

// This is only advice, because such a node refuses nobody. The limit is a state of the running
// process, so the last report of an absent node is ignored.
void CheckSnapshotLimit(const Survey& /*survey*/, const client::NodeStatus& node, Health& health) {
  if (!Reports(node)) return;
  const std::vector<Incident>& incidents = node.load->incidents;
  if (std::ranges::count(incidents, Incident::Kind::kSnapshotLimit, &Incident::kind) == 0) return;
  health.AddAdvice(
      {.node = node.name,
       .what = fmt::format("{} is at its limit of snapshots", node.name),
       .meaning = "it drops the longest idle ones, so a scan that pauses may fail",
       .next = fmt::format("let programs close the scans and snapshots that they leave unfinished, "
                           "or raise limits.max_inflight_bytes of {}",
                           node.name)});
}

Finding LargePacketsLost(const std::string& from, const std::string& to) {
  return {.what = fmt::format("large packets do not pass between {} and {}", from, to),
          .meaning = "large writes time out, unless a firewall only stops new connections",
          .next = fmt::format("set one MTU on all hosts and switches between {} and {}, or if they "
                              "have one, let each open new connections to the other",
                              from, to)};
}

Finding PathBlocked(const std::string& from, const std::string& to) {
  return {.what = fmt::format("no large message passes on a new connection between {} and {}", from,
                              to),
          .meaning =
              "the path stops new connections or large packets, and kvctl cannot tell which, "
              "because it does not reach both peer ports from here",
          .next = fmt::format("let {0} and {1} open new connections to each other's peer ports, or "
                              "if they can, run kvctl doctor on the host of {0}",
                              from, to)};
}

void CheckLargePackets(const Survey& survey, Health& health) {
  for (const auto* probes : {&survey.probes, &survey.addresses}) {
    for (const Probe& probe : *probes) {
      if (probe.drops_large) health.AddAdvice(LargePacketsLost("this machine", probe.node));
    }
  }
  if (!survey.paths) return;
  for (const UnprovenPath& path : FindUnprovenPaths(survey.status, *survey.paths)) {
    const PathFault fault = FaultOf(path, *survey.paths);
    if (fault == PathFault::kUndecided) continue;
    Finding found = fault == PathFault::kBlocked ? PathBlocked(path.first, path.second)
                                                 : LargePacketsLost(path.first, path.second);
    found.cause = Finding::Cause::kIncident;
    health.AddWrong(found);
  }
}

void CheckUndecidedPaths(const Survey& survey, Health& health) {
  // A test that has ended early has not waited for these paths, as for a node that has just joined.
  if (!survey.paths || survey.paths->waited < kPathTestPatience / 2) return;
  // The test needs a new connection, which an expired certificate prevents too.
  if (std::ranges::any_of(survey.addresses, &Probe::has_expired_certificate)) return;
  std::vector<UnprovenPath> undecided = FindUnprovenPaths(survey.status, *survey.paths);
  std::erase_if(undecided, [&](const UnprovenPath& path) {
    return !path.is_tested || FaultOf(path, *survey.paths) != PathFault::kUndecided;
  });
  if (undecided.empty()) return;
  health.AddAdvice(
      {.what = "no large message has passed in time " + PathListText(undecided),
       .meaning = "small messages on new connections from here are slow or fail too, so the cause "
                  "may be distance or load",
       .next = "test for longer: kvctl wait --ready --timeout 1m; if that fails, run kvctl doctor "
               "on one of these hosts"});
}

}  // namespace

HealthChecks IncidentChecks() {
  return {{"stability", CheckScope::kReady, ForEachMember<CheckIncidents>},
          {"snapshots", CheckScope::kDoctor, ForEachMember<CheckSnapshotLimit>},
          {"network", CheckScope::kStatus, CheckLargePackets},
          {"network", CheckScope::kDoctor, CheckUndecidedPaths}};
}

}  // namespace kvd::kvctl

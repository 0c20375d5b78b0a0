// status, doctor, ring, nodes: the state of the cluster.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/jobs/refresh.h"
#include "client/kvctl/status/activity_poller.h"
#include "client/kvctl/status/commands.h"
#include "client/kvctl/status/path_tester.h"
#include "client/kvctl/status/render_ring.h"
#include "client/kvctl/status/render_status.h"
#include "client/kvctl/status/surveyor.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kWatchInterval = std::chrono::seconds(1);

// The timeout of calls that only add detail to the output.
constexpr Duration kExtraLimit = std::chrono::seconds(1);

JobCount CountRunningJobs(const Survey& survey) {
  if (!survey.jobs) return std::nullopt;
  return std::ranges::count(*survey.jobs, false, &client::Job::has_ended);
}

Frame Describe(Session& session, const client::ClusterStatus& reported, PathTester& paths) {
  Survey survey = TakeSurvey(session, reported, CheckScope::kStatus, kExtraLimit);
  // The report of a worse fault does not wait for the paths.
  if (CheckHealth(survey).state() == Health::State::kHealthy)
    survey.paths = paths.TestAndExplain(survey.status);
  const Health health = CheckHealth(survey, CheckScope::kStatus);
  const client::ClusterStatus status = WithCurrentOwners(survey);
  const JobCount jobs = CountRunningJobs(survey);
  Frame frame{.page = session.json()
                          ? StatusJson(status, health, jobs)
                          : RenderStatus(status, health, jobs, session.settings().out_colour,
                                         session.columns()),
              .state = fmt::format("{} {}", HealthName(health.state()), health.nodes_up)};
  // Scripts wait for exit code 0, and an unstable cluster may have been mended already.
  if (health.state() == Health::State::kUnstable) return frame;
  if (health.state() != Health::State::kHealthy) frame.result = ExitWith(ExitCode::kDegraded);
  return frame;
}

Frame PollStatus(Session& session, PathTester& paths) {
  const auto status = session.cluster().GetStatus({.timeout = PollTimeout(session)});
  return status.ok() ? Describe(session, *status, paths) : Frame{.error = status.error()};
}

// The Raft groups with their actual members; empty if the system group's leader does not answer.
std::vector<client::Group> GroupsOf(Session& session, std::optional<PartitionId> partition) {
  const Duration limit = std::min(session.TimeLeft().value_or(kExtraLimit), kExtraLimit);
  auto groups = client::Admin(session.cluster()).ListGroups(partition, {.timeout = limit});
  return groups.ok() ? *std::move(groups) : std::vector<client::Group>{};
}

Result<> ShowStatus(Session& session, const CommandLine& line) {
  KVD_RETURN_IF_ERROR(session.Connect());
  PathTester paths(session, kExtraLimit, /*grace=*/std::chrono::seconds(1));
  if (line.Has("watch")) {
    return RefreshUntilDone(session, kWatchInterval, [&] { return PollStatus(session, paths); });
  }
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return status.error();
  const Frame seen = Describe(session, *status, paths);
  KVD_RETURN_IF_ERROR(session.PrintPage(seen.page));
  return seen.result;
}

Result<> ShowNodes(Session& session, const CommandLine& /*line*/) {
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return status.error();
  return session.PrintPage(
      session.json() ? NodesJson(*status)
                     : NodesTable(*status, session.settings().out_colour, session.columns()));
}

// A node without a ring can still show whom it waits for to found the cluster.
void ShowFounders(Session& session) {
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok() || status->awaits_admission) return;
  session.Report(
      session.PrintPage(NodesTable(*status, session.settings().out_colour, session.columns())));
}

// While every node is reached, the ring needs no correction, and so no further calls.
Survey SurveyOfRing(Session& session, client::Ring ring) {
  Survey survey;
  if (std::ranges::any_of(ring.nodes, IsAbsent, &client::RingNode::state)) {
    auto status = session.cluster().GetStatus({.timeout = PollTimeout(session)});
    if (status.ok()) {
      survey = TakeSurvey(session, *std::move(status), CheckScope::kStatus, kExtraLimit);
    }
  }
  if (!survey.ring) survey.ring = std::move(ring);
  return survey;
}

Result<> ShowRing(Session& session, const CommandLine& line) {
  std::optional<std::string> key;
  if (!line.arguments.empty()) {
    KVD_ASSIGN_OR_RETURN(key, KeyOf(line.arguments[0], line));
    if (key->empty()) return UsageFailure("ring: the key is empty");
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  auto reported = session.cluster().GetRing({.timeout = session.TimeLeft()});
  if (!reported.ok()) {
    const bool is_founding = reported.error().reason == Reason::kNodeJoining;
    if (is_founding && !key && !session.json()) ShowFounders(session);
    return reported.error();
  }
  const Survey survey = SurveyOfRing(session, *std::move(reported));
  const std::optional<client::Ring> ring = CurrentRing(survey);

  const bool colour = session.settings().out_colour;
  if (key) {
    const auto groups = GroupsOf(session, ring->key_placement().PartitionOf(*key));
    const auto group = groups.empty() ? std::nullopt : std::optional(groups.front());
    return session.PrintPage(session.json() ? KeyPlaceJson(*ring, *key, group)
                                            : KeyPlace(*ring, *key, colour, group));
  }
  if (session.settings().output == Format::kTable)
    return session.PrintPage(RingTable(*ring, colour));
  const bool is_surveyed = !survey.status.nodes.empty();
  const auto moving = is_surveyed ? survey.moving.value_or(std::vector<client::Group>{})
                                  : GroupsOf(session, std::nullopt);
  return session.PrintPage(session.json() ? RingJson(*ring, moving)
                                          : RingPicture(*ring, colour, moving, session.columns()));
}

// Pings kvctl's endpoints, and then the nodes that are up and not stalled.
std::vector<Probe> PingAddresses(const Session& session, const client::ClusterStatus& status) {
  std::vector<Probe> probes;
  for (const std::string& endpoint : session.settings().client.endpoints) {
    probes.push_back({.address = endpoint});
  }
  for (const client::NodeStatus& node : status.nodes) {
    if (node.state != client::NodeState::kUp || node.address.empty()) continue;
    if (node.load && node.load->disk_stalled) continue;  // Its silence would not be the network's.
    probes.push_back({.address = node.address, .node = node.name});
  }
  PingAll(session, kPollLimit, probes);
  return probes;
}

Survey Examine(Session& session, const client::ClusterStatus& status) {
  auto activity =
      std::async(std::launch::async, [&] { return ActivityPoller(session).Poll(status); });
  auto pings = std::async(std::launch::async, [&] { return PingAddresses(session, status); });
  auto paths = std::async(std::launch::async,
                          [&] { return PathTester(session, kPollLimit).TestAndExplain(status); });
  auto plan = std::async(std::launch::async, [&] {
    return client::Admin(session.cluster())
        .PlanChange(client::Rebalance{}, {.timeout = PollTimeout(session)});
  });
  auto access = std::async(std::launch::async, [&] {
    return client::Admin(session.cluster()).GetAccess({.timeout = PollTimeout(session)});
  });
  Survey found = TakeSurvey(session, status, CheckScope::kDoctor, kPollLimit);
  for (const Probe& probe : pings.get()) {
    (probe.node.empty() ? found.endpoints : found.addresses).push_back(probe);
  }
  if (const auto answer = activity.get(); answer.ok()) {
    found.activity = *answer;
  } else if (answer.error().reason == Reason::kPermissionDenied) {
    session.Warn(
        "PERMISSION_DENIED",
        "access rules, certificates, caches and busy keys are not checked; run doctor as an admin");
  }
  if (const auto answer = plan.get(); answer.ok()) found.rebalance = *answer;
  if (const auto answer = access.get(); answer.ok()) found.access = *answer;
  found.paths = paths.get();
  found.crowding = FindCrowding(found.status);
  if (found.crowding)
    found.crowding->tag = SampleTag(session.cluster(), *found.crowding, PollTimeout(session));
  return found;
}

Result<> Doctor(Session& session, const CommandLine& /*line*/) {
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return status.error();
  const auto findings = Diagnose(Examine(session, *status));
  KVD_RETURN_IF_ERROR(
      session.PrintPage(session.json() ? FindingsJson(findings)
                                       : RenderFindings(findings, session.settings().out_colour)));
  const bool wrong = std::ranges::any_of(
      findings, [](const Finding& finding) { return finding.grade == Finding::Grade::kWrong; });
  return wrong ? ExitWith(ExitCode::kDegraded) : Ok();
}

}  // namespace

std::vector<CommandSpec> StatusCommands() {
  return {
      {.name = "status",
       .run = ShowStatus,
       .usage = "[--watch]",
       .text = "show the health of the cluster on one screen",
       .more = "Shows what is wrong with the cluster, how that affects your keys, and what to\n"
               "do next. On a terminal, each node gets as many columns as fit on one line. Use\n"
               "-o json to get all fields.\n"
               "\n"
               "The exit code is 0 if the cluster is healthy, 12 if it is degraded, and 5 if no\n"
               "node answers. It is also 0 if the cluster works now but is unstable, for\n"
               "example because a node keeps crashing.",
       .examples = {"kvctl status", "kvctl status --watch"},
       .options = {{"watch", 0, "", "", "refresh every second until --timeout, q or Ctrl-C"}}},
      TopCommand(),
      {.name = "doctor",
       .run = Doctor,
       .text = "diagnose problems of the cluster, and suggest fixes",
       .more = "Contacts every endpoint and every node, and checks versions, quorums, replicas,\n"
               "zones, balance, memory, caches, jobs, certificates and access rules. For each\n"
               "finding, it explains what it means and what to do next.\n"
               "\n"
               "The exit code is 12 if a problem needs action. It is 0 if there is no problem,\n"
               "or only advice.",
       .examples = {"kvctl doctor"}},
      VerifyCommand(),
      {.name = "ring",
       .run = ShowRing,
       .alias = "locate",
       .usage = "[KEY]",
       .text = "show which nodes own the partitions, or where a key is stored",
       .more = "Lists the members of the cluster, followed by a map with one letter for each\n"
               "partition. The letter and its colour identify the owner, which is the node that\n"
               "serves the partition. A red - marks a partition without an owner. With KEY, the\n"
               "command shows the partition, owner and replicas of that key.\n"
               "\n"
               "-o table prints one line for each partition, and -o json prints one object for\n"
               "each partition.",
       .examples = {"kvctl ring", "kvctl ring greeting", "kvctl ring -o json"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyEncoding}},
      {.name = "nodes",
       .run = ShowNodes,
       .text = "list the nodes with their state, zone, load and version",
       .more = "On a terminal, each node gets as many columns as fit on one line. Use -o json\n"
               "to get all fields.",
       .examples = {"kvctl nodes", "kvctl nodes -o json"}},
      PingCommand(),
      LogLevelCommand(),
      WaitCommand(),
  };
}

}  // namespace kvd::kvctl

// What keeps a cluster from being ready. explanation.cc says what these findings mean together.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/node_texts.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/health/service_hints.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeState;
using client::NodeStatus;
using Cause = Finding::Cause;

// The answering node knows nothing of the state of the cluster, which may well serve.
void CheckAdmission(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (status.waiting_for.empty() || !status.awaits_admission) return;
  const std::string& self = status.answered_by;
  const auto other = std::ranges::find_if(status.nodes, [&](const NodeStatus& node) {
    return node.name != self && node.state != NodeState::kDown;
  });
  health.AddWrong(
      {.cause = Cause::kNoMember,
       .node = self,
       .what = status.waiting_for,
       .meaning = self + " has no data, and serves no key until it is a member; the others may "
                         "serve all",
       .next = fmt::format("ask a member what to do: kvctl -e {} status",
                           other != status.nodes.end() ? other->address : "ADDRESS")});
}

// Reports that the answering node is waiting for other nodes. It is new or has lost its disk, and
// in both cases continues by itself as soon as it reaches them.
void CheckFounding(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (status.waiting_for.empty()) return;
  health.AddWrong(
      {.cause = Cause::kFounding,
       .what = status.waiting_for,
       .next = fmt::format("start the nodes it waits for, each with the same cluster file; {} goes "
                           "on by itself once it reaches them (kvctl wait --ready)",
                           status.answered_by.empty() ? "it" : status.answered_by)});
}

std::string ForHowLong(const NodeStatus& node) {
  std::string text;
  if (node.silent > Duration::zero()) (text += " for ").append(FormatAge(node.silent));
  if (!node.silent_reason.empty()) text += fmt::format(" ({})", node.silent_reason);
  return text;
}

std::string_view WhatAnswers(Presence presence) {
  if (presence == Presence::kRuns) return ", although it runs";
  if (presence == Presence::kEmpty) return ": it runs, but with another or an empty data directory";
  return presence == Presence::kExpired ? ": it runs, but its certificate has expired" : "";
}

// The partitions that stay without an owner until `node` is back.
uint64_t StrandedOn(const Survey& survey, const NodeStatus& node) {
  if (node.state != NodeState::kDown || IsBehindCut(survey.status, node.name)) return 0;
  return CountOnlyReplicas(survey, node);
}

std::string WhatItOwned(const Survey& survey, const NodeStatus& node) {
  if (const uint64_t stranded = StrandedOn(survey, node); stranded > 0) {
    return fmt::format("its {} {} unavailable until it is back", Plural(stranded, "partition"),
                       stranded == 1 ? "is" : "are");
  }
  if (IsBehindCut(survey.status, node.name)) return "other nodes reach it";
  if (survey.status.replication <= 1) return "it owns no partition";
  if (CountUnserved(survey) > 0) return "not all of its partitions have an owner";
  const std::string takeover = survey.ring ? DescribeTakeover(*CurrentRing(survey), node.name) : "";
  return takeover.empty() ? "other nodes own its partitions" : takeover;
}

void CheckNodeState(const Survey& survey, const NodeStatus& node, Health& health) {
  const auto add = [&](const std::string& text) {
    health.AddWrong({.node = node.name, .what = node.name + " " + text});
  };
  switch (node.state) {
    case NodeState::kUp:
      return;
    case NodeState::kSuspect:
      return add(fmt::format("is silent{}; requests for its {} may wait", ForHowLong(node),
                             Plural(node.owned, "partition")));
    case NodeState::kDown:
      return add(fmt::format("is unreachable{}{}; {}", ForHowLong(node),
                             WhatAnswers(PresenceOf(survey, node)), WhatItOwned(survey, node)));
    case NodeState::kJoining:
      return add("has not been founded yet" + ForHowLong(node));
    case NodeState::kDraining:
      if (survey.status.replication > 1) return add("is stopping, and hands its partitions over");
      return add("is stopping; its " + Plural(node.owned, "partition") + " will be unavailable");
    case NodeState::kUnknown:
      return add("is in a state this kvctl does not know; a newer kvctl does");
  }
}

// The replicas of `partition` whose nodes are not known to be down.
size_t RunningReplicas(const Survey& survey, PartitionId partition) {
  const auto& ring = survey.ring;
  if (!ring || partition.value >= ring->partitions.size()) return survey.status.replication;
  return static_cast<size_t>(std::ranges::count_if(
      ring->partitions[partition.value].replicas,
      [&](uint32_t node) { return ring->nodes[node].state != NodeState::kDown; }));
}

// Reports partitions that have only halted replicas. These vote, so there may be an owner.
void CheckHalted(const Survey& survey, Health& health) {
  std::vector<PartitionId> unserved;
  for (const auto& [partition, replicas] : CountHaltedReplicas(survey.status)) {
    if (partition == client::kSystemPartition) continue;  // It has no keys of clients.
    if (replicas >= RunningReplicas(survey, partition)) unserved.push_back(partition);
  }
  if (unserved.empty()) return;
  health.partitions_unavailable += unserved.size();
  health.AddWrong(
      {.cause = Cause::kHaltedPartitions,
       .what = "every running replica of " + PartitionListText(unserved) + " is halted by damage",
       .next = survey.status.replication >= 3
                   ? "if no node has an intact replica of a partition, restore a backup"
                   : ""});
}

// Reports partitions without an owner, unless CheckNodeState() has named them all.
void CheckUnserved(const Survey& survey, Health& health) {
  const uint64_t unserved = CountUnserved(survey);
  uint64_t stranded = 0;
  for (const NodeStatus& node : survey.status.nodes) stranded += StrandedOn(survey, node);
  if (unserved <= stranded) return;
  health.AddWrong({.what = Plural(unserved, "partition") +
                           " without an owner: too few of their replicas are up, or an election "
                           "is under way"});
}

bool HasFullDisk(const NodeStatus& node) {
  return Reports(node) && node.load->disk_full;
}

// Reports missing replicas, unless a node that is not up explains them already.
void CheckWeakened(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (health.nodes_up < status.nodes.size()) return;
  if (const uint64_t count = status.weakened_partitions; count > 0) {
    const bool are_held_back = std::ranges::any_of(status.nodes, HasFullDisk);
    health.AddWrong(
        {.cause = Cause::kMissingReplicas,
         .what = fmt::format(
             "{} {} fewer than {} up to date: replicas are {}", Plural(count, "partition"),
             count == 1 ? "has" : "have", Plural(status.replication, "replica"),
             are_held_back ? "held back until a full disk has room" : "being created")});
  }
  if (!status.weakened_system_group) return;
  health.AddWrong({.cause = Cause::kMissingReplicas,
                   .what = "the group that decides who is a member has yet to get all its voters"});
}

// Whether the replicas that lag are only the new ones of a job, which keeps the old ones meanwhile.
// `wait --ready` fetches no jobs, and so waits for them too.
bool AreOnlyMovingReplicasBehind(const Survey& survey) {
  const ClusterStatus& status = survey.status;
  const auto jobs = survey.known_jobs();
  return CountUp(status) == status.nodes.size() && status.weakened_partitions == 0 &&
         !std::ranges::all_of(jobs, &client::Job::has_ended) &&
         FindGrowth(jobs, status.nodes.size(), status.replication) == nullptr;
}

void CheckCatchingUp(const Survey& survey, const NodeStatus& node, Health& health) {
  if (!IsCatchingUp(node)) return;
  const client::NodeLoad& load = *node.load;
  std::string text = fmt::format("{} has yet to get {}", node.name,
                                 load.awaited_snapshots > 0
                                     ? Plural(load.awaited_snapshots, "snapshot")
                                     : FormatCount(node.behind.value_or(0)) + " log entries");
  if (load.catch_up_bytes > 0) text += fmt::format(", {} in all", FormatBytes(load.catch_up_bytes));
  if (const auto left = TimeToCatchUp(load); left && load.catch_up_bytes > 0) {
    text += fmt::format(", at {}/s: {} left", FormatBytes(load.catch_up_bytes_per_second),
                        FormatAge(*left));
  }
  if (AreOnlyMovingReplicasBehind(survey)) return health.AddAdvice({.meaning = text});
  health.AddWrong({.cause = Cause::kCatchingUp, .node = node.name, .what = text});
}

std::string HowToMend(const Survey& survey, const std::string& node) {
  for (const client::Job& job : survey.known_jobs()) {
    if (job.kind != client::JobKind::kReplicas || !WaitsForDamagedNode(job, node)) continue;
    return fmt::format("keep the other replicas, by which {} can be mended: kvctl jobs {} --abort",
                       node, job.id);
  }
  return AdviceOnDamage(node, survey.status.replication);
}

void CheckDamage(const Survey& survey, const NodeStatus& node, Health& health) {
  if (!ReportsDamage(node)) return;
  const client::NodeLoad& load = *node.load;
  std::string text = fmt::format("the data of {} is damaged", node.name);
  if (!load.damaged_partitions.empty()) text += " in " + PartitionListText(load.damaged_partitions);
  if (!load.halted_partitions.empty()) {
    text += "; it has halted " + PartitionListText(load.halted_partitions);
  }
  health.AddWrong({.node = node.name, .what = text, .next = HowToMend(survey, node.name)});
  if (load.renewal_obstacle.empty()) return;
  health.AddWrong(
      {.node = node.name,
       .what = node.name + " does not copy its data anew yet: " + load.renewal_obstacle});
}

void CheckStall(const Survey& survey, const NodeStatus& node, Health& health) {
  const bool is_stuck = HasStuckShard(survey, node);
  if (!is_stuck && !(Reports(node) && node.load->disk_stalled)) return;
  const std::string log = HintsFor(survey.status, node.name).log;
  health.AddWrong(
      {.node = node.name,
       .what = fmt::format("{} is stalled: {}{}", node.name, node.load->stall_cause,
                           is_stuck ? "" : "; it gives its partitions to other nodes"),
       .next = is_stuck
                   ? fmt::format("restart {}, with kill -9 if it does not stop, and keep its "
                                 "log ({}) for a bug report",
                                 node.name, log)
                   : fmt::format("look at the disk of {} (dmesg, smartctl, iostat) and at {}; "
                                 "restart it if the disk is sound; stop no other node meanwhile",
                                 node.name, log)});
}

void CheckFullDisk(const Survey& survey, const NodeStatus& node, Health& health) {
  if (!HasFullDisk(node) || HasStuckShard(survey, node)) return;
  health.AddWrong(
      {.cause = Cause::kFullDisk,
       .node = node.name,
       .what = fmt::format("the disk of {} is full: {} of {} are free, less than it keeps free",
                           node.name, FormatBytes(node.load->disk_free_bytes),
                           FormatBytes(node.load->disk_capacity_bytes))});
}

void CheckLocks(const Survey& /*survey*/, const NodeStatus& node, Health& health) {
  constexpr Duration kStuckAfter = std::chrono::seconds(3);  // A failover frees keys well before.
  if (!Reports(node) || node.load->locks.oldest < kStuckAfter) return;
  const client::Locks& locks = node.load->locks;
  health.AddWrong({.node = node.name,
                   .what = fmt::format(
                       "keys of partition {} on {} are locked for {} by a transaction that "
                       "partition {} has to decide; {} open and {} waiting there",
                       locks.partition.value, node.name, FormatAge(locks.oldest), locks.home.value,
                       Plural(locks.intents, "transaction"), Plural(locks.waiters, "request"))});
}

void CheckShutdown(const Survey& /*survey*/, const NodeStatus& node, Health& health) {
  if (!Reports(node) || !node.load->shutdown_scheduled) return;
  health.AddAdvice(
      {.node = node.name,
       .what = fmt::format("the host of {} has scheduled a reboot or shutdown", node.name),
       .meaning = "its replicas cannot be counted on",
       .next = "before you stop another node, run kvctl wait --can-stop with its name"});
}

void CheckMembership(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (!status.halted.empty() || status.nodes.empty()) health.AddWrong({.what = status.halted});
  health.AddFine(fmt::format("all {} are up", health.nodes_up));
}

}  // namespace

HealthChecks NodeChecks() {
  return {
      {"nodes", CheckScope::kReady, CheckAdmission},
      {"nodes", CheckScope::kReady, CheckFounding},
      {"nodes", CheckScope::kReady, ForEachMember<CheckNodeState>},
      {"nodes", CheckScope::kReady, CheckHalted},
      {"nodes", CheckScope::kReady, CheckUnserved},
      {"nodes", CheckScope::kReady, CheckWeakened},
      {"nodes", CheckScope::kReady, ForEachMember<CheckCatchingUp>},
      {"nodes", CheckScope::kReady, CheckLinks},
      {"nodes", CheckScope::kReady, ForEachMember<CheckDamage>},
      {"nodes", CheckScope::kReady, ForEachMember<CheckStall, CheckFullDisk>},
      {"nodes", CheckScope::kReady, ForEachMember<CheckLocks>},
      {"nodes", CheckScope::kStatus, CheckSlowNodes},
      {"nodes", CheckScope::kStatus, ForEachMember<CheckShutdown>},
      {"nodes", CheckScope::kReady, CheckMembership},
  };
}

}  // namespace kvd::kvctl

// Says what the findings of node_checks.cc mean together, and what to do next.

#include <fmt/format.h>

#include <algorithm>

#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/term/layout.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeState;
using client::NodeStatus;
using Cause = Finding::Cause;

// Whether nodes that are up lack replicas, or data.
bool MakesCopies(const Health& health) {
  return health.Has(Cause::kMissingReplicas) || health.Has(Cause::kCatchingUp);
}

std::vector<std::string> NamesOfTheDown(const ClusterStatus& status) {
  std::vector<std::string> names;
  for (const NodeStatus& node : status.nodes) {
    if (node.state != NodeState::kDown || std::ranges::count(names, node.name) > 0) continue;
    names.push_back(node.name);
  }
  return names;
}

void ExplainUnavailable(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  const uint64_t unavailable = health.partitions_unavailable;
  if (unavailable == 0) return;
  const char* code = health.Has(Cause::kHaltedPartitions) ? "6 or 11" : "6";
  health.AddAdvice(
      {.meaning =
           unavailable >= status.partitions
               ? fmt::format("no key is served: reads and writes are refused (exit code {})", code)
               : fmt::format("{} of {} partitions are served; keys in the others are refused (exit "
                             "code {})",
                             status.partitions - unavailable, status.partitions, code)});
  // The answering node may be the one that is cut off.
  const auto better = std::ranges::find_if(survey.probes, [&](const Probe& probe) {
    return probe.status && CountUp(*probe.status) > health.nodes_up &&
           probe.status->leaderless < unavailable;
  });
  if (better == survey.probes.end()) return;
  health.AddAdvice(
      {.meaning = fmt::format(
           "that holds for the clients of {}; {} reaches more nodes: kvctl -e {} status",
           status.answered_by, better->node, better->address)});
}

// Says which writes wait for a replica that catches up.
void ExplainStalledWrites(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  // In a healthy cluster, only a change of voters stalls a partition, and only for a moment.
  if (health.state() == Health::State::kHealthy || status.stalled_partitions == 0) return;
  const std::vector<std::string> lagging = health.NodesWith(Cause::kCatchingUp);
  const std::string until =
      fmt::format("until {} {} caught up", lagging.empty() ? "a replica" : Listed(lagging),
                  lagging.size() > 1 ? "have" : "has");
  health.AddAdvice(
      {.cause = Cause::kStalledWrites,
       .meaning = fmt::format("writes to {} of {} partitions fail {}; reads there may fail too",
                              status.stalled_partitions, status.partitions, until)});
}

std::string WhatOneMoreFailureDoes(const Survey& survey) {
  if (!survey.ring) return "";
  const ClusterStatus& status = survey.status;
  // The ring then lists replicas that do not exist yet. ExplainCopies() warns of that.
  if (FindGrowth(survey.known_jobs(), status.nodes.size(), status.replication) != nullptr)
    return "";
  const Outlook outlook = LookAhead(WithoutIncompleteNodes(*survey.ring, status));
  if (outlook.weakest.empty()) {
    const bool is_ring_true = survey.moving && survey.moving->empty() && status.cut_links.empty();
    return is_ring_true ? ", and would be if one more node failed" : "";
  }
  if (outlook.any_stops_as_much && outlook.stopped_with_it == outlook.partitions) {
    return "; if one more node fails, no key can be read or written";
  }
  return fmt::format("; if {} fails too, {} of {} partitions lose their quorum", outlook.weakest,
                     outlook.stopped_with_it, outlook.partitions);
}

void ExplainServed(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (health.partitions_unavailable > 0 || health.nodes_up == status.nodes.size()) return;
  if (!health.Has(Cause::kStalledWrites) && status.replication > 1 &&
      !IsRaisingReplicas(survey.known_jobs())) {
    health.AddAdvice({.meaning = "every key is served" + WhatOneMoreFailureDoes(survey)});
  }
  const std::vector<std::string> down = NamesOfTheDown(status);
  if (down.empty() || !status.halted.empty() || !status.cut_links.empty()) return;
  if (!survey.ring || CanDoWithoutTheDown(*survey.ring)) return;
  health.AddAdvice({.meaning = "replicas of " + Listed(down) +
                               " cannot be rebuilt: no other node can take them"});
}

void ExplainCopies(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (const auto* job = FindGrowth(survey.known_jobs(), status.nodes.size(), status.replication)) {
    health.AddAdvice({.meaning = fmt::format("job {} still creates replicas: until it is done, one "
                                             "more failure may stop keys",
                                             job->id)});
  } else if (MakesCopies(health) && health.nodes_up == status.nodes.size()) {
    health.AddAdvice({.meaning = "until that is done, one more failure may stop keys, or changes"});
  }
  if (MakesCopies(health)) {
    health.AddAdvice({.next = "stop no node before it is done: kvctl wait --ready"});
  }
  if (status.replication_wished <= status.replication) return;
  health.AddAdvice(
      {.meaning = fmt::format("each key has {}, the cluster asks for {}: that needs more nodes",
                              Plural(status.replication, "replica"), status.replication_wished)});
}

// Halted replicas can pass on their logs, but cannot make a snapshot.
void AdviseWithNoneDown(const Survey& survey, Health& health) {
  if (!NamesOfTheDown(survey.status).empty()) return;
  const bool lacks_owners = CountUnserved(survey) > 0;
  const auto is_most_but_not_all = [all = survey.status.replication](const auto& halted) {
    return 2 * halted.second > all && halted.second < all;
  };
  if ((lacks_owners || MakesCopies(health)) &&
      std::ranges::any_of(CountHaltedReplicas(survey.status), is_most_but_not_all)) {
    health.AddAdvice(
        {.next =
             "if keys stay unavailable, see kvd recover --help, or restore a backup: the healthy "
             "replicas may be too far behind to catch up from the logs of the halted ones"});
  } else if (lacks_owners) {
    health.AddAdvice(
        {.next = "look again in a second (kvctl status --watch); an election is short"});
  }
}

void ExplainFullDisks(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  const std::vector<std::string> full = health.NodesWith(Cause::kFullDisk);
  if (full.empty()) return;
  uint64_t unwritable = 0;
  for (const NodeStatus& node : status.nodes) {
    if (Reports(node) && std::ranges::count(full, node.name) > 0) unwritable += node.owned;
  }
  std::string meaning;
  if (unwritable > 0) {
    meaning = fmt::format(
        "puts to {} of {} partitions are refused (exit code 9); reads and deletes go on",
        unwritable, status.partitions);
  } else if (status.replication > 1 && full.size() * 2 >= status.replication) {
    meaning = "puts are refused (exit code 9) where no majority has room; reads and deletes go on";
  } else if (!health.Has(Cause::kStalledWrites)) {
    meaning = "every key can be written: nodes with room own the partitions";
  }
  health.AddAdvice(
      {.meaning = meaning,
       .next = fmt::format("make room on the {} of {}: delete keys or other files, or add a node "
                           "that takes a share (kvctl help join); {}",
                           full.size() == 1 ? "disk" : "disks", Listed(full),
                           status.weakened_partitions > 0
                               ? "large partitions may want a larger disk, too"
                               : "the rest happens by itself")});
}

void ExplainMaintenance(const Survey& /*survey*/, const NodeStatus& node, Health& health) {
  if (node.maintenance_left == Duration::zero()) return;
  health.AddAdvice(
      {.meaning = fmt::format("{} is in maintenance for another {}, and is not removed until then",
                              node.name, FormatAge(node.maintenance_left))});
}

// `doctor` says this under the subject "majority".
void ExplainFewReplicas(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (health.state() != Health::State::kHealthy) return;
  if (status.replication_wished >= 3 || status.nodes.size() < 3) return;
  health.AddAdvice({.meaning = "each key has only " + Plural(status.replication, "replica") +
                               ": the loss of one node stops the keys it holds",
                    .next = HowToGetThreeReplicas(status)});
}

}  // namespace

HealthChecks Explanations() {
  return {
      {"nodes", CheckScope::kReady, ExplainUnavailable},
      {"nodes", CheckScope::kReady, ExplainStalledWrites},
      {"nodes", CheckScope::kReady, ExplainServed},
      {"nodes", CheckScope::kReady, AdviseOnAbsentNodes},
      {"nodes", CheckScope::kReady, ExplainCopies},
      {"nodes", CheckScope::kReady, AdviseWithNoneDown},
      {"nodes", CheckScope::kReady, ExplainFullDisks},
      {"nodes", CheckScope::kReady, ForEachMember<ExplainMaintenance>},
      {"nodes", CheckScope::kStatus, ExplainFewReplicas},
  };
}

}  // namespace kvd::kvctl

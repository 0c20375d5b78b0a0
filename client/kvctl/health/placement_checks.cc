// Checks where the replicas and the load are, and which failures the cluster would survive.

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeStatus;
using client::Ring;

// Whether some replicas may be missing or unusable although all nodes are up. The ring shows only
// where replicas belong, so it cannot tell.
bool IsWeakened(const ClusterStatus& status) {
  const auto lacks_data = [](const NodeStatus& node) {
    return Reports(node) && !WhyIncomplete(node).empty();
  };
  return !status.cut_links.empty() || status.weakened_partitions > 0 ||
         std::ranges::any_of(status.nodes, lacks_data);
}

void CheckMajorities(const Survey& survey, Health& health) {
  if (!survey.ring) return;
  const Ring& ring = *survey.ring;
  if (health.partitions_unavailable > 0) {
    return health.AddWrong(
        {.what = fmt::format("{} of {} partitions are not served", health.partitions_unavailable,
                             ring.partitions.size()),
         .meaning = "their keys can be neither read nor written",
         .next = "see the finding on nodes; kvctl ring -o table shows which partitions"});
  }
  if (const auto* growth = FindGrowth(survey.known_jobs(), ring.nodes.size(), ring.replication)) {
    // The ring of such a job does not tell which replicas vote.
    const bool is_known = growth->kind != client::JobKind::kReplicas;
    return health.AddAdvice(
        {.what = fmt::format("{}job {} still creates replicas",
                             is_known ? "every partition has one; " : "", growth->id),
         .meaning = "until it is done, one more failure may stop keys",
         .next = fmt::format("stop no node before: kvctl wait --job {}", growth->id)});
  }
  if (const Outlook outlook = LookAhead(ring); !outlook.weakest.empty()) {
    return health.AddAdvice(
        {.what = fmt::format("if {} fails, {} of {} partitions lose their quorum",
                             outlook.any_stops_as_much ? "any node" : outlook.weakest,
                             outlook.stopped_with_it, outlook.partitions),
         .meaning = "their keys could then be neither read nor written",
         .next = ring.replication < 3
                     ? HowToGetThreeReplicas(survey.status)
                     : "bring the missing nodes back before you stop another one"});
  }
  health.AddFine("every partition has one, also if any one node fails");
  if (!IsWeakened(survey.status)) return;
  // A cluster is ready in spite of a scheduled reboot, which has its own advice.
  const bool awaits_reboot = std::ranges::any_of(survey.status.nodes, [](const NodeStatus& node) {
    return Reports(node) && node.load->shutdown_scheduled;
  });
  health.AddAdvice({.what = "every partition has one, but not every replica can be counted on",
                    .meaning = "one more failure may stop keys",
                    .next = awaits_reboot ? "" : "stop no node before: kvctl wait --ready"});
}

void CheckZones(const Survey& survey, Health& health) {
  if (!survey.ring) return;
  const Ring& ring = *survey.ring;
  if (std::ranges::all_of(ring.nodes, [](const auto& node) { return node.zone.empty(); })) {
    return health.AddFine("none are named: each node counts as one of its own");
  }
  // For each zone, the number of partitions that would lose their majority if the zone failed.
  std::map<std::string, uint32_t> stopped;
  for (const auto& partition : ring.partitions) {
    std::map<std::string, size_t> copies;
    for (const uint32_t node : partition.replicas) ++copies[ring.nodes[node].zone];
    for (const auto& [zone, count] : copies) {
      if (!zone.empty() && 2 * count >= partition.replicas.size()) ++stopped[zone];
    }
  }
  health.AddFine("every partition keeps a majority if any one zone is lost");
  if (stopped.empty()) return;
  const auto worst = std::ranges::max_element(stopped, {}, [](auto& each) { return each.second; });
  health.AddAdvice(
      {.what = fmt::format("the loss of zone {} would stop {} of {} partitions", worst->first,
                           worst->second, ring.partitions.size()),
       .meaning = "replicas share a zone because there are too few of them, or too few nodes",
       .next = ring.replication < 3
                   ? HowToGetThreeReplicas(survey.status)
                   : "have nodes in three zones or more, as even as can be: kvctl help join"});
}

// During a job the ring includes nodes that come or go, and a rebalance is not the remedy.
void CheckBalance(const Survey& survey, Health& health) {
  constexpr uint64_t kUneven = 130;  // The fullest node's replicas, in percent of the mean.
  if (!survey.ring || !std::ranges::all_of(survey.known_jobs(), &client::Job::has_ended)) return;
  const Ring& ring = *survey.ring;
  std::vector<uint64_t> held(ring.nodes.size());
  uint64_t all = 0;
  for (const auto& partition : ring.partitions) {
    all += partition.replicas.size();
    for (const uint32_t node : partition.replicas) ++held[node];
  }
  const auto fullest = std::ranges::max_element(held);
  if (all == 0 || *fullest * ring.nodes.size() * 100 <= all * kUneven) {
    return health.AddFine("the nodes hold about as many replicas each");
  }
  if (!survey.rebalance) return;  // Only the plan tells whether the zones permit better.
  const std::string what = fmt::format("{} holds {} replicas, the mean is {}",
                                       ring.nodes[static_cast<size_t>(fullest - held.begin())].name,
                                       *fullest, all / ring.nodes.size());
  if (survey.rebalance->copies == 0) {
    return health.AddFine(what + ": as even as the zones permit");
  }
  health.AddAdvice({.what = what,
                    .meaning = "that node is the first to run out of disk space or CPU",
                    .next = "kvctl rebalance; with --plan it only shows what would move"});
}

void CheckCrowding(const Survey& survey, Health& health) {
  if (!survey.crowding) return;
  health.AddAdvice(
      {.what = DescribeCrowding(*survey.crowding),
       .meaning = "one node serves all keys of a tag, however many nodes the cluster has",
       .next = "share a tag only between keys that a batch writes together, such as one user's"});
}

void CheckHotKey(const Survey& survey, Health& health) {
  constexpr double kHotShare = 0.03;  // Low enough that the sample of a key with 5 % is above it.
  constexpr double kHotPerSecond = 100;
  const client::Activity& sum = survey.activity.sum;
  if (sum.keys.empty()) return;
  const client::Activity::Row& key = sum.keys.front();
  const double rate = key.rates.accesses();
  const double share = sum.total.accesses() > 0 ? rate / sum.total.accesses() : 0;
  if (rate < kHotPerSecond || share < kHotShare) return;
  health.AddAdvice(
      {.what =
           fmt::format("the key {} gets {:.0f}% of all reads and writes, {} a second, most by {}",
                       ShowKey(key.name), 100 * share,
                       FormatCount(static_cast<uint64_t>(std::llround(std::ceil(rate)))),
                       KeyOnTerminal(key.source)),
       .meaning = "one node serves a key, however many nodes the cluster has",
       .next = "kvctl top --keys --clients; cache the key in its clients, or split it"});
}

void CheckReplication(const Survey& survey, Health& health) {
  const ClusterStatus& status = survey.status;
  if (!IsWeakened(status) && health.nodes_up == status.nodes.size()) {
    health.AddFine(fmt::format("{} of each key, all in place", status.replication));
  }
  if (status.replication >= status.replication_wished) return;
  health.AddAdvice(
      {.what = fmt::format("each key has {}, the cluster asks for {}",
                           Plural(status.replication, "replica"), status.replication_wished),
       .meaning = status.replication < 3 ? "the loss of one node stops the keys it holds"
                                         : "the cluster survives fewer failures than it should",
       .next = "start more nodes with --join: kvctl help join"});
}

const char* WhatMovingMeans(const ClusterStatus& status, const Health& health) {
  if (health.partitions_unavailable > 0) {
    return "the replicas of a partition that is not served cannot move";
  }
  if (status.stalled_partitions > 0) return "some writes fail until a replica has caught up";
  return "every key is served meanwhile, but another failure may cost more than usual";
}

void CheckMoving(const Survey& survey, Health& health) {
  if (!survey.moving || survey.moving->empty()) return;
  const std::string& reason = survey.moving->front().reason;
  health.AddAdvice({.what = fmt::format("those of {} are not where they should be yet{}{}",
                                        Plural(survey.moving->size(), "partition"),
                                        reason.empty() ? "" : ": ", reason),
                    .meaning = WhatMovingMeans(survey.status, health),
                    .next = "kvctl jobs shows how far it is, kvctl ring where they are going"});
}

void CheckFarBehind(const Survey& /*survey*/, const NodeStatus& node, Health& health) {
  constexpr uint64_t kFarBehind = 10'000;  // Such a node is too slow, and not just briefly late.
  if (node.state != client::NodeState::kUp || node.behind.value_or(0) < kFarBehind) return;
  health.AddAdvice(
      {.what =
           fmt::format("those of {} are {} entries behind", node.name, FormatCount(*node.behind)),
       .meaning = "until it has caught up it counts for no majority of what is new",
       .next = "if it does not shrink (kvctl top), its disk or its network is slower than the "
               "others'"});
}

void CheckJobs(const Survey& survey, Health& health) {
  if (!survey.jobs) {
    return health.AddAdvice(
        {.what = "nobody could say which are under way",
         .meaning = "the cluster may not be able to change: its system group has no leader now",
         .next = "try again in a few seconds; kvctl jobs says why"});
  }
  const auto running = std::ranges::count(*survey.jobs, false, &client::Job::has_ended);
  health.AddFine(running == 0 ? "none" : fmt::format("{} under way", running));
  for (const client::Job& job : *survey.jobs) {
    if (job.state != client::JobState::kWaiting) continue;
    health.AddAdvice(
        {.what = fmt::format("{} waits: {}", JobTitle(job), job.reason),
         .meaning = "the change goes on by itself once it can",
         .next = job.id == 0
                     ? fmt::format("start {0}, or withdraw it: kvctl jobs --node {0} --abort",
                                   job.nodes.back())
                     : fmt::format("mend what it waits for, or undo it: kvctl jobs {} --abort",
                                   job.id)});
  }
}

}  // namespace

HealthChecks PlacementChecks() {
  return {
      {"majority", CheckScope::kDoctor, CheckMajorities},
      {"zones", CheckScope::kDoctor, CheckZones},
      {"balance", CheckScope::kDoctor, CheckBalance},
      {"tags", CheckScope::kDoctor, CheckCrowding},
      {"load", CheckScope::kDoctor, CheckHotKey},
      {"owners", CheckScope::kDoctor, CheckPreference},
      {"replicas", CheckScope::kDoctor, CheckReplication},
      {"replicas", CheckScope::kDoctor, CheckMoving},
      {"replicas", CheckScope::kDoctor, ForEachMember<CheckFarBehind>},
      {"jobs", CheckScope::kDoctor, CheckJobs},
  };
}

}  // namespace kvd::kvctl

#include "client/kvctl/health/health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "client/kvctl/health/absence.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/catch_up.h"
#include "client/kvctl/health/explanation.h"
#include "client/kvctl/health/link_faults.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/health/partition_list.h"
#include "client/kvctl/health/service_hints.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeState;
using client::NodeStatus;
using client::Ring;

// A failover frees locked keys well within this time.
bool HasStuckLocks(const NodeStatus& node) {
  constexpr Duration kStuckAfter = std::chrono::seconds(3);
  return node.state == NodeState::kUp && node.load && node.load->locks.oldest >= kStuckAfter;
}

class HealthCheck {
 public:
  explicit HealthCheck(const Survey& survey)
      : survey_(survey), status_(survey.status), ring_(CurrentRing(survey)) {}

  Health Run() {
    for (const NodeStatus& node : status_.nodes) {
      if (node.state == NodeState::kUp) ++health_.nodes_up;
    }
    if (!status_.waiting_for.empty()) {
      AwaitsAdmission(status_) ? CheckAdmission() : CheckFounding();
      return std::move(health_);
    }
    health_.partitions_unavailable = CountUnserved(survey_);
    for (const NodeStatus& node : status_.nodes) CheckNode(node);
    CheckHalted();
    CheckUnserved();
    CheckWeakened();
    CheckCatchingUp();
    CheckLinks();
    for (const NodeStatus& node : status_.nodes) CheckDamage(node);
    for (const NodeStatus& node : status_.nodes) CheckDisk(node);
    for (const NodeStatus& node : status_.nodes) CheckLocks(node);
    if (!status_.halted.empty()) Add({}, status_.halted);
    if (!health_.problems.empty() || status_.nodes.empty()) {
      health_.state = Health::State::kDegraded;
    }
    ExplainHealth(survey_, symptoms_, health_);
    return std::move(health_);
  }

 private:
  // Reports that the answering node is waiting for other nodes. It is new or has lost its disk, and
  // in both cases continues by itself as soon as it reaches them.
  void CheckFounding() {
    health_.state = Health::State::kFounding;
    Add({}, status_.waiting_for);
    health_.next.push_back(
        fmt::format("start the nodes it waits for, each with the same cluster file; {} goes on by "
                    "itself once it reaches them (kvctl wait --ready)",
                    status_.answered_by.empty() ? "it" : status_.answered_by));
  }

  // The answering node knows nothing of the state of the cluster, which may well serve.
  void CheckAdmission() {
    const std::string& self = status_.answered_by;
    health_.state = Health::State::kDegraded;
    Add(self, status_.waiting_for);
    health_.meaning.push_back(fmt::format(
        "{} has no data, and serves no key until it is a member; the others may serve all", self));
    const auto other = std::ranges::find_if(status_.nodes, [&](const NodeStatus& node) {
      return node.name != self && node.state != NodeState::kDown;
    });
    health_.next.push_back(fmt::format("ask a member what to do: kvctl -e {} status",
                                       other != status_.nodes.end() ? other->address : "ADDRESS"));
  }

  void Add(const std::string& node, std::string message) {
    health_.problems.push_back({.node = node, .message = std::move(message)});
  }

  void CheckLocks(const NodeStatus& node) {
    if (!HasStuckLocks(node)) return;
    const client::Locks& locks = node.load->locks;
    Add(node.name,
        fmt::format("keys of partition {} on {} are locked for {} by a transaction that partition "
                    "{} has to decide; {} open and {} waiting there",
                    locks.partition.value, node.name, FormatAge(locks.oldest), locks.home.value,
                    Plural(locks.intents, "transaction"), Plural(locks.waiters, "request")));
  }

  void CheckNode(const NodeStatus& node) {
    const auto add = [&](const std::string& text) { Add(node.name, node.name + " " + text); };
    switch (node.state) {
      case NodeState::kUp:
        return;
      case NodeState::kSuspect:
        return add(fmt::format("is silent{}; requests for its {} may wait", ForHowLong(node),
                               Plural(node.owned, "partition")));
      case NodeState::kDown:
        return add(fmt::format("is unreachable{}{}; {}", ForHowLong(node), WhatAnswers(node),
                               WhatItOwned(node)));
      case NodeState::kJoining:
        return add("has not been founded yet" + ForHowLong(node));
      case NodeState::kDraining:
        return add(status_.replication > 1 ? "is stopping, and hands its partitions over"
                                           : fmt::format("is stopping; its {} will be unavailable",
                                                         Plural(node.owned, "partition")));
      case NodeState::kUnknown:
        return add("is in a state this kvctl does not know; a newer kvctl does");
    }
  }

  static std::string ForHowLong(const NodeStatus& node) {
    std::string text;
    if (node.silent > Duration::zero()) (text += " for ").append(FormatAge(node.silent));
    if (!node.silent_reason.empty()) text += fmt::format(" ({})", node.silent_reason);
    return text;
  }

  [[nodiscard]] std::string_view WhatAnswers(const NodeStatus& node) const {
    switch (PresenceOf(survey_, node)) {
      case Presence::kRuns:
        return ", although it runs";
      case Presence::kEmpty:
        return ": it runs, but with another or an empty data directory";
      case Presence::kExpired:
        return ": it runs, but its certificate has expired";
      default:
        return "";
    }
  }

  // The partitions that stay without an owner until `node` is back.
  [[nodiscard]] uint64_t StrandedOn(const NodeStatus& node) const {
    if (node.state != NodeState::kDown || IsBehindCut(status_, node.name)) return 0;
    return CountOnlyReplicas(survey_, node);
  }

  [[nodiscard]] std::string WhatItOwned(const NodeStatus& node) const {
    if (const uint64_t stranded = StrandedOn(node); stranded > 0) {
      return fmt::format("its {} {} unavailable until it is back", Plural(stranded, "partition"),
                         stranded == 1 ? "is" : "are");
    }
    if (IsBehindCut(status_, node.name)) return "other nodes reach it";
    if (status_.replication <= 1) return "it owns no partition";
    if (health_.partitions_unavailable > 0) return "not all of its partitions have an owner";
    const Takeover left = ring_ ? TakeoverOf(*ring_, node.name) : Takeover{};
    if (left.successors.empty()) return "other nodes own its partitions";
    return fmt::format("{} {} its {}", Listed(left.successors),
                       left.successors.size() == 1 ? "owns" : "own",
                       Plural(left.partitions, "partition"));
  }

  // Reports partitions without an owner, unless CheckNode() has named them all.
  void CheckUnserved() {
    const uint64_t unserved = CountUnserved(survey_);
    uint64_t stranded = 0;
    for (const NodeStatus& node : status_.nodes) stranded += StrandedOn(node);
    if (unserved <= stranded) return;
    Add({}, fmt::format("{} without an owner: too few of their replicas are up, or an election is "
                        "under way",
                        Plural(unserved, "partition")));
  }

  // Reports missing replicas, unless a node that is not up explains them already.
  void CheckWeakened() {
    if (health_.nodes_up < status_.nodes.size()) return;
    const uint64_t partitions = status_.weakened_partitions;
    symptoms_.makes_copies = partitions > 0 || status_.weakened_system_group;
    if (partitions > 0) {
      const bool are_held_back = std::ranges::any_of(status_.nodes, HasFullDisk);
      Add({},
          fmt::format("{} {} fewer than {} up to date: replicas are {}",
                      Plural(partitions, "partition"), partitions == 1 ? "has" : "have",
                      Plural(status_.replication, "replica"),
                      are_held_back ? "held back until a full disk has room" : "being created"));
    }
    if (status_.weakened_system_group) {
      Add({}, "the group that decides who is a member has yet to get all its voters");
    }
  }

  void CheckCatchingUp() {
    for (const NodeStatus& node : status_.nodes) {
      if (!IsCatchingUp(node, status_)) continue;
      symptoms_.makes_copies = true;
      symptoms_.lagging.push_back(node.name);
      Add(node.name, DescribeCatchUp(node));
    }
  }

  void CheckLinks() {
    for (const auto& [first, second] : status_.cut_links) {
      Add({}, fmt::format("{} and {} cannot reach each other", first, second));
    }
    const std::vector<LinkFault> faults = FindLinkFaults(survey_);
    for (const LinkFault& fault : faults) {
      Add(fault.node, fault.what);
      health_.next.push_back(fault.next);
    }
    if (status_.cut_links.empty()) return;
    health_.meaning.emplace_back(
        "replicas behind a cut fall behind, and the loss of a third node may stop keys");
    if (!faults.empty()) return;
    health_.next.emplace_back(
        "look at routes and firewalls between their peer addresses; stop no node meanwhile");
  }

  static bool HasFullDisk(const NodeStatus& node) {
    return node.state == NodeState::kUp && node.load && node.load->disk_full;
  }

  void CheckDisk(const NodeStatus& node) {
    if (HasStuckShard(survey_, node)) {
      Add(node.name, fmt::format("{} is stalled: {}", node.name, StallCause(*node.load)));
      return health_.next.push_back(
          fmt::format("restart {}, with kill -9 if it does not stop, and keep its log ({}) for a "
                      "bug report",
                      node.name, HintsFor(status_, node.name).log));
    }
    if (node.state != NodeState::kUp || !node.load) return;
    if (node.load->disk_stalled) {
      Add(node.name, fmt::format("{} is stalled: {}; it gives its partitions to other nodes",
                                 node.name, StallCause(*node.load)));
      health_.next.push_back(
          fmt::format("look at the disk of {} (dmesg, smartctl, iostat) and at {}; restart it if "
                      "the disk is sound; stop no other node meanwhile",
                      node.name, HintsFor(status_, node.name).log));
    }
    if (!HasFullDisk(node)) return;
    symptoms_.full_disks.push_back(node.name);
    symptoms_.unwritable += node.owned;
    Add(node.name, fmt::format("the disk of {} is full: {} of {} are free, less than it keeps free",
                               node.name, FormatBytes(node.load->disk_free_bytes),
                               FormatBytes(node.load->disk_capacity_bytes)));
  }

  // A node drains before it restarts with empty data.
  static bool ReportsDamage(const NodeStatus& node) {
    const bool runs = node.state == NodeState::kUp || node.state == NodeState::kDraining;
    return runs && node.load && node.load->damaged;
  }

  void CheckDamage(const NodeStatus& node) {
    if (!ReportsDamage(node)) return;
    const client::NodeLoad& load = *node.load;
    std::string text = fmt::format("the data of {} is damaged", node.name);
    if (!load.damaged_partitions.empty()) {
      text += fmt::format(" in {}", PartitionListText(load.damaged_partitions));
    }
    if (!load.halted_partitions.empty()) {
      text += fmt::format("; it has halted {}", PartitionListText(load.halted_partitions));
    }
    Add(node.name, std::move(text));
    if (!load.renewal_obstacle.empty()) {
      Add(node.name,
          fmt::format("{} does not copy its data anew yet: {}", node.name, load.renewal_obstacle));
    }
    const auto jobs = survey_.known_jobs();
    const auto lowering = std::ranges::find_if(jobs, [&](const client::Job& job) {
      return job.kind == client::JobKind::kReplicas && job.state == client::JobState::kWaiting &&
             job.reason.starts_with(node.name + " is damaged");
    });
    health_.next.push_back(
        lowering == jobs.end()
            ? AdviceOnDamage(node.name, status_.replication)
            : fmt::format(
                  "keep the other replicas, by which {} can be mended: kvctl jobs {} --abort",
                  node.name, lowering->id));
  }

  // The replicas of `partition` whose nodes are not known to be down.
  [[nodiscard]] size_t RunningReplicas(PartitionId partition) const {
    if (!ring_ || partition.value >= ring_->partitions.size()) return status_.replication;
    return static_cast<size_t>(std::ranges::count_if(
        ring_->partitions[partition.value].replicas,
        [&](uint32_t node) { return ring_->nodes[node].state != NodeState::kDown; }));
  }

  // Reports partitions that have only halted replicas. These vote, so there may be an owner.
  void CheckHalted() {
    std::map<PartitionId, size_t> halted;
    for (const NodeStatus& node : status_.nodes) {
      if (!ReportsDamage(node)) continue;
      for (const PartitionId partition : node.load->halted_partitions) ++halted[partition];
    }
    symptoms_.has_halted_majority = std::ranges::any_of(halted, [this](const auto& each) {
      return 2 * each.second > status_.replication && each.second < status_.replication;
    });
    halted.erase(client::kSystemPartition);  // It has no keys of clients.
    std::vector<PartitionId> unserved;
    for (const auto& [partition, replicas] : halted) {
      if (replicas >= RunningReplicas(partition)) unserved.push_back(partition);
    }
    if (unserved.empty()) return;
    symptoms_.all_halted = unserved.size();
    health_.partitions_unavailable += symptoms_.all_halted;
    Add({}, fmt::format("every running replica of {} is halted by damage",
                        PartitionListText(unserved)));
    if (status_.replication >= 3) {
      health_.next.emplace_back(
          "if no node has an intact replica of a partition, restore a backup");
    }
  }

  const Survey& survey_;
  const ClusterStatus& status_;
  const std::optional<Ring> ring_;
  Symptoms symptoms_;
  Health health_;
};

// Adds a problem unless the nodes agree on `what`. No group is called wrong, because the largest
// one may be the one that has missed a change. It comes last, and only its list may be shortened.
void CheckVariants(const ClusterStatus& status, uint32_t client::NodeLoad::*variant,
                   std::string_view what, Health& health) {
  std::map<uint32_t, std::vector<std::string>> nodes;
  for (const NodeStatus& node : status.nodes) {
    if (node.load && *node.load.*variant != 0) nodes[*node.load.*variant].push_back(node.name);
  }
  if (nodes.size() < 2) return;
  std::vector<std::vector<std::string>> groups;
  groups.reserve(nodes.size());
  for (auto& [number, names] : nodes) groups.push_back(std::move(names));
  std::ranges::stable_sort(groups, {}, [](const auto& names) { return names.size(); });
  const std::string most = Listed(groups.back());
  groups.pop_back();
  for (const std::vector<std::string>& names : groups) {
    const bool is_one = names.size() == 1;
    health.problems.push_back(
        {.node = is_one ? names.front() : "",
         .message = fmt::format("{} {} other {} than {}", fmt::join(names, ", "),
                                is_one ? "has" : "have", what, most)});
  }
}

void CheckReloads(const ClusterStatus& status, Health& health) {
  std::vector<std::string> failed;
  for (const NodeStatus& node : status.nodes) {
    if (node.state != NodeState::kUp || !node.load || !node.load->reload_failed) continue;
    failed.push_back(node.name);
    health.problems.push_back(
        {.node = node.name,
         .message = node.name + " could not reload its cluster file or certificate"});
  }
  if (failed.empty()) return;
  health.meaning.emplace_back(
      "a node whose reload failed keeps its earlier settings, and may not start again");
  health.next.push_back(fmt::format("correct the files of {} ({} names the mistake), and reload",
                                    Listed(failed), HintsFor(status, failed.front()).log));
}

void AddClusterAdvice(const std::optional<ClusterAdvice>& advice, Health& health) {
  if (!advice) return;
  health.meaning.push_back(fmt::format("{}: {}", advice->what, advice->meaning));
  health.next.push_back(advice->next);
}

}  // namespace

std::string AdviceOnDamage(const std::string& node, uint32_t replication) {
  return fmt::format(
      "look at the disk of {}; {}", node,
      replication >= 3
          ? "it copies its data anew, or kvctl status says what it waits for"
          : "there are too few replicas to mend it: try a backup now, as it may not start again; "
            "then restore a backup, or stop it and see what is lost with kvd recover --unreadable");
}

bool IsDiskLow(const client::NodeLoad& load) {
  constexpr uint64_t kLowPercent = 15;  // As in the alert KvdDiskLow.
  return load.disk_free_percent().value_or(100) < kLowPercent;
}

std::string StallCause(const client::NodeLoad& load) {
  return load.stall_cause.empty() ? "writes to its log take too long" : load.stall_cause;
}

Health CheckHealth(const Survey& survey) {
  return HealthCheck(survey).Run();
}

// Releases before 0.12.0 say it only in words.
bool AwaitsAdmission(const ClusterStatus& status) {
  return status.awaits_admission || (status.waiting_for.starts_with("waiting for cluster ") &&
                                     status.waiting_for.find(" is in use") != std::string::npos);
}

Health CheckSettings(const ClusterStatus& status) {
  Health health;
  CheckVariants(status, &client::NodeLoad::rules_variant, "access rules", health);
  CheckVariants(status, &client::NodeLoad::users_variant, "Redis users", health);
  if (!health.problems.empty()) {
    health.meaning.emplace_back("a client that one node refuses may be served by another");
    health.next.push_back("give every node the same cluster file, and reload it there: " +
                          HintsFor(status, "NODE").reload);
  }
  CheckReloads(status, health);
  if (!health.problems.empty()) health.state = Health::State::kDegraded;
  return health;
}

Health DisplayedHealth(const Survey& survey) {
  const ClusterStatus& status = survey.status;
  Health health = CheckHealth(survey);
  if (health.state == Health::State::kHealthy) {
    AddClusterAdvice(AdviceOnFewReplicas(status), health);
  }
  AddClusterAdvice(AdviceOnHeldUpgrade(status), health);
  const Health other = CheckSettings(status);
  if (other.problems.empty()) return health;
  health.state = Health::State::kDegraded;
  std::ranges::copy(other.problems, std::back_inserter(health.problems));
  std::ranges::copy(other.meaning, std::back_inserter(health.meaning));
  std::ranges::copy(other.next, std::back_inserter(health.next));
  return health;
}

std::string_view HealthName(Health::State state) {
  switch (state) {
    case Health::State::kHealthy:
      return "healthy";
    case Health::State::kFounding:
      return "founding";
    case Health::State::kDegraded:
      return "degraded";
  }
  return "degraded";
}

}  // namespace kvd::kvctl

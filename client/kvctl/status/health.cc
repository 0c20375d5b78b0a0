#include "client/kvctl/status/health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <utility>

#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/status/advice.h"
#include "client/kvctl/status/catch_up.h"
#include "client/kvctl/status/outlook.h"
#include "client/kvctl/status/partition_list.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::Job;
using client::JobKind;
using client::JobState;
using client::NodeState;
using client::NodeStatus;
using client::Ring;

// "n1", "n1 and n2", "n1, n2 and 4 others".
std::string Listed(const std::vector<std::string>& names) {
  constexpr size_t kShown = 3;
  if (names.size() == 1) return names[0];
  if (names.size() > kShown + 1) {
    const std::vector<std::string> first(names.begin(), names.begin() + kShown);
    return fmt::format("{} and {} others", fmt::join(first, ", "), names.size() - kShown);
  }
  const std::vector<std::string> first(names.begin(), names.end() - 1);
  return fmt::format("{} and {}", fmt::join(first, ", "), names.back());
}

// A failover frees locked keys well within this time.
bool HasStuckLocks(const NodeStatus& node) {
  constexpr Duration kStuckAfter = std::chrono::seconds(3);
  return node.state == NodeState::kUp && node.load && node.load->locks.oldest >= kStuckAfter;
}

// Suggests a name for a new node: "n4" after "n3".
std::string NextName(const ClusterStatus& status) {
  std::string stem;
  uint64_t highest = 0;
  for (const NodeStatus& node : status.nodes) {
    const size_t digits = node.name.find_last_not_of("0123456789") + 1;
    if (digits == node.name.size() || node.name.size() - digits > 9) continue;
    const uint64_t number = std::stoull(node.name.substr(digits));
    if (number < highest) continue;
    highest = number;
    stem = node.name.substr(0, digits);
  }
  return stem.empty() ? "NEW" : fmt::format("{}{}", stem, highest + 1);
}

class HealthCheck {
 public:
  HealthCheck(const ClusterStatus& status, const Ring* ring, std::span<const Job> jobs)
      : status_(status), ring_(ring), jobs_(jobs) {}

  Health Run() {
    for (const NodeStatus& node : status_.nodes) {
      if (node.state == NodeState::kUp) ++health_.nodes_up;
    }
    if (!status_.waiting_for.empty()) {
      CheckFounding();
      return std::move(health_);
    }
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
    SayWhatItMeans();
    SayMaintenance();
    SayWhatNext();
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
        if (HasNoSuccessor(node)) health_.partitions_unavailable += node.owned;
        return add(fmt::format("is unreachable{}; {}", ForHowLong(node), WhatItOwned(node)));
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

  // Whether the partitions that a node owns stay with it although it is down.
  [[nodiscard]] bool HasNoSuccessor(const NodeStatus& node) const {
    return status_.replication <= 1 || (node.owned > 0 && IsRaisingReplicas());
  }

  [[nodiscard]] std::string WhatItOwned(const NodeStatus& node) const {
    if (!HasNoSuccessor(node)) {
      if (status_.leaderless > 0) return "not all of its partitions have an owner";
      const Takeover left = ring_ != nullptr ? TakeoverOf(*ring_, node.name) : Takeover{};
      if (left.successors.empty()) return "other nodes own its partitions";
      return fmt::format("{} {} its {}", Listed(left.successors),
                         left.successors.size() == 1 ? "owns" : "own",
                         Plural(left.partitions, "partition"));
    }
    if (node.owned == 0) return "it owns no partition";
    return fmt::format("its {} {} unavailable until it is back", Plural(node.owned, "partition"),
                       node.owned == 1 ? "is" : "are");
  }

  // Reports partitions without a leader. The status covers only those that have a replica on the
  // answering node, so the ring is checked too. CheckNode() counts partitions with a single
  // replica.
  void CheckUnserved() {
    uint64_t unserved = status_.leaderless;
    if (ring_ != nullptr && status_.replication > 1) {
      const Outlook outlook = LookAhead(*ring_);
      unserved = std::max<uint64_t>(unserved, outlook.partitions - outlook.served);
    }
    if (unserved == 0) return;
    health_.partitions_unavailable = std::max(health_.partitions_unavailable, unserved);
    Add({}, fmt::format("{} without an owner: too few of their replicas are up, or an election is "
                        "under way",
                        Plural(unserved, "partition")));
  }

  // Reports missing replicas, unless a node that is not up explains them already.
  void CheckWeakened() {
    if (health_.nodes_up < status_.nodes.size()) return;
    const uint64_t partitions = status_.weakened_partitions;
    makes_copies_ = partitions > 0 || status_.weakened_system_group;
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
      makes_copies_ = true;
      lagging_.push_back(node.name);
      Add(node.name, DescribeCatchUp(node));
    }
  }

  void CheckLinks() {
    for (const auto& [first, second] : status_.cut_links) {
      Add({}, fmt::format("{} and {} cannot reach each other", first, second));
    }
    if (status_.cut_links.empty()) return;
    health_.meaning.emplace_back(
        "replicas behind a cut fall behind, and the loss of a third node may stop keys");
    health_.next.emplace_back(
        "look at routes and firewalls between their peer addresses; stop no node meanwhile");
  }

  static bool HasFullDisk(const NodeStatus& node) {
    return node.state == NodeState::kUp && node.load && node.load->disk_full;
  }

  void CheckDisk(const NodeStatus& node) {
    if (node.state != NodeState::kUp || !node.load) return;
    if (node.load->disk_stalled) {
      Add(node.name, fmt::format("the disk of {} is stalled: writes to its log take too long; it "
                                 "gives its partitions to other nodes",
                                 node.name));
      health_.next.push_back(fmt::format(
          "look at the disk of {} (dmesg, smartctl, iostat); stop no other node meanwhile",
          node.name));
    }
    if (!HasFullDisk(node)) return;
    full_disks_.push_back(node.name);
    unwritable_ += node.owned;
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
    health_.next.push_back(AdviceOnDamage(node.name, status_.replication));
  }

  // The replicas of `partition` whose nodes are not known to be down.
  [[nodiscard]] size_t RunningReplicas(PartitionId partition) const {
    if (ring_ == nullptr || partition.value >= ring_->partitions.size()) return status_.replication;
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
    has_halted_majority_ = std::ranges::any_of(halted, [this](const auto& each) {
      return 2 * each.second > status_.replication && each.second < status_.replication;
    });
    halted.erase(client::kSystemPartition);  // It has no keys of clients.
    std::vector<PartitionId> unserved;
    for (const auto& [partition, replicas] : halted) {
      if (replicas >= RunningReplicas(partition)) unserved.push_back(partition);
    }
    if (unserved.empty()) return;
    all_halted_ = unserved.size();
    health_.partitions_unavailable += all_halted_;
    Add({}, fmt::format("every running replica of {} is halted by damage",
                        PartitionListText(unserved)));
    if (status_.replication >= 3) {
      health_.next.emplace_back(
          "if no node has an intact replica of a partition, restore a backup");
    }
  }

  // Says which writes wait for a replica that catches up; empty if none do.
  [[nodiscard]] std::string StalledWrites() const {
    // In a healthy cluster, only a change of voters stalls a partition, and only for a moment.
    if (health_.problems.empty()) return "";
    const std::string until =
        fmt::format("until {} {} caught up", lagging_.empty() ? "a replica" : Listed(lagging_),
                    lagging_.size() > 1 ? "have" : "has");
    if (status_.stalled_partitions > 0) {
      return fmt::format("writes to {} of {} partitions fail {}; reads there may fail too",
                         status_.stalled_partitions, status_.partitions, until);
    }
    // Owners of earlier releases do not report stalled partitions.
    if (lagging_.empty() || health_.nodes_up == status_.nodes.size()) return "";
    const bool is_needed =
        ring_ == nullptr ||
        LookAhead(WithoutLaggingNodes(*ring_, status_)).served < LookAhead(*ring_).served;
    return is_needed ? "writes to some partitions may fail " + until : "";
  }

  void SayMaintenance() {
    for (const NodeStatus& node : status_.nodes) {
      if (node.maintenance_left == Duration::zero()) continue;
      health_.meaning.push_back(
          fmt::format("{} is in maintenance for another {}, and is not removed until then",
                      node.name, FormatAge(node.maintenance_left)));
    }
  }

  // The ring then lists replicas that do not exist yet.
  [[nodiscard]] bool IsRaisingReplicas() const {
    return std::ranges::any_of(jobs_, [](const Job& job) {
      return job.kind == JobKind::kReplicas && job.copies_left > 0;
    });
  }

  void SayWhatItMeans() {
    const std::string stalled = StalledWrites();
    const uint64_t unavailable = health_.partitions_unavailable;
    if (unavailable > 0) {
      const char* code = all_halted_ > 0 ? "6 or 11" : "6";
      health_.meaning.push_back(
          unavailable >= status_.partitions
              ? fmt::format("no key is served: reads and writes are refused (rc {})", code)
              : fmt::format(
                    "{} of {} partitions are served; keys in the others are refused (rc {})",
                    status_.partitions - unavailable, status_.partitions, code));
    } else if (stalled.empty() && status_.replication > 1 && !IsRaisingReplicas() &&
               health_.nodes_up < status_.nodes.size()) {
      health_.meaning.push_back("every key is served" + WhatOneMoreFailureDoes());
    }
    if (!stalled.empty()) health_.meaning.push_back(stalled);
    if (unavailable == 0 && status_.halted.empty() && ring_ != nullptr &&
        !CanDoWithoutTheDown(*ring_)) {
      const std::vector<std::string> down = NamesOf(NodeState::kDown);
      if (!down.empty()) {
        health_.meaning.push_back(fmt::format(
            "replicas of {} cannot be rebuilt: no other node can take them", Listed(down)));
      }
    }
    if (const Job* job = FindGrowth(jobs_, status_.nodes.size(), status_.replication)) {
      health_.meaning.push_back(fmt::format(
          "job {} still creates replicas: until it is done, one more failure may stop keys",
          job->id));
    } else if (makes_copies_ && health_.nodes_up == status_.nodes.size()) {
      health_.meaning.emplace_back(
          "until that is done, one more failure may stop keys, or changes");
    }
    if (status_.replication_wished > status_.replication) {
      health_.meaning.push_back(
          fmt::format("each key has {}, the cluster asks for {}: that needs more nodes",
                      Plural(status_.replication, "replica"), status_.replication_wished));
    }
    if (unwritable_ > 0) {
      health_.meaning.push_back(
          fmt::format("puts to {} of {} partitions are refused (rc 9); reads and deletes go on",
                      unwritable_, status_.partitions));
    } else if (status_.replication > 1 && full_disks_.size() * 2 >= status_.replication) {
      health_.meaning.emplace_back(
          "puts are refused (rc 9) where no majority has room; reads and deletes go on");
    } else if (!full_disks_.empty() && stalled.empty()) {
      health_.meaning.emplace_back("every key can be written: nodes with room own the partitions");
    }
  }

  [[nodiscard]] std::string WhatOneMoreFailureDoes() const {
    if (ring_ == nullptr) return "";
    const Outlook outlook = LookAhead(WithoutLaggingNodes(*ring_, status_));
    if (outlook.weakest.empty()) return ", and would be if one more node failed";
    if (outlook.any_stops_as_much && outlook.stopped_with_it == outlook.partitions) {
      return "; if one more node fails, no key is";
    }
    return fmt::format("; if {} fails too, {} of {} partitions are not", outlook.weakest,
                       outlook.stopped_with_it, outlook.partitions);
  }

  [[nodiscard]] std::vector<std::string> NamesOf(NodeState state) const {
    std::vector<std::string> names;
    for (const NodeStatus& node : status_.nodes) {
      if (node.state != state || std::ranges::count(names, node.name) > 0) continue;
      names.push_back(node.name);
    }
    return names;
  }

  // A node that is being replaced may have the same name as its replacement.
  [[nodiscard]] bool IsReplacementDownToo(const std::string& name) const {
    return std::ranges::count_if(status_.nodes, [&](const NodeStatus& node) {
             return node.name == name && node.state == NodeState::kDown;
           }) > 1;
  }

  void SayWhatNext() {
    std::vector<std::string> lost = NamesOf(NodeState::kDown);
    std::ranges::copy(NamesOf(NodeState::kJoining), std::back_inserter(lost));
    for (const std::string& node : lost) {
      const Job* job = IsReplacementDownToo(node) ? nullptr : FindRemovalOf(node);
      if (job != nullptr && AwaitsRenewedNode(*job)) {
        health_.next.push_back(fmt::format(
            "{} restarts with empty data (job {}); if it stays down, see journalctl -u kvd@{}",
            node, job->id, node));
        continue;
      }
      if (job != nullptr) {
        const std::string& by = job->nodes.back();
        health_.next.push_back(
            job->id != 0 ? fmt::format("nothing for {}: job {} takes it out (kvctl jobs {})", node,
                                       job->id, job->id)
                         : fmt::format("start {}, which takes the place of {} then; kvctl jobs "
                                       "--node {} --abort withdraws that",
                                       by, node, by));
        continue;
      }
      health_.next.push_back(AdviceToStart(node));
    }
    if (!lost.empty() && health_.partitions_unavailable > all_halted_ && status_.replication > 1) {
      health_.next.emplace_back("if a majority is lost for good: kvd recover --help");
    }
    if (makes_copies_) {
      health_.next.emplace_back("stop no node before it is done: kvctl wait --ready");
    }
    if (lost.empty()) SayWhatNextWithAllUp();
    if (!full_disks_.empty()) {
      health_.next.push_back(fmt::format(
          "make room on the {} of {}: delete keys or other files, or add a node that "
          "takes a share (kvctl join {}); {}",
          full_disks_.size() == 1 ? "disk" : "disks", Listed(full_disks_), NextName(status_),
          status_.weakened_partitions > 0 ? "large partitions may want a larger disk, too"
                                          : "the rest happens by itself"));
    }
  }

  // Halted replicas can pass on their logs, but cannot make a snapshot.
  void SayWhatNextWithAllUp() {
    const bool lacks_owners = health_.partitions_unavailable > all_halted_;
    if (has_halted_majority_ && (lacks_owners || makes_copies_)) {
      health_.next.emplace_back(
          "if keys stay unavailable, see kvd recover --help, or restore a backup: the healthy "
          "replicas may be too far behind to catch up from the logs of the halted ones");
    } else if (lacks_owners) {
      health_.next.emplace_back(
          "look again in a second (kvctl status --watch); an election is short");
    }
  }

  // The job in progress that removes or replaces `node`; null if there is none.
  [[nodiscard]] const Job* FindRemovalOf(const std::string& node) const {
    const auto it = std::ranges::find_if(jobs_, [&](const Job& job) {
      const bool removes = job.kind == JobKind::kRemove || job.kind == JobKind::kReplace;
      return removes && job.state != JobState::kAborting && !job.has_ended() &&
             !job.nodes.empty() && job.nodes.front() == node;
    });
    return it != jobs_.end() ? &*it : nullptr;
  }

  [[nodiscard]] std::string AdviceToStart(const std::string& node) const {
    const Duration left =
        std::ranges::find(status_.nodes, node, &NodeStatus::name)->maintenance_left;
    if (left > Duration::zero() && health_.partitions_unavailable == 0) {
      return fmt::format("start {0} within {1}, or extend that: kvctl maintenance {0} --for TIME",
                         node, FormatAge(left));
    }
    return fmt::format("start {0} (journalctl -u kvd@{0} says why it stopped){1}", node,
                       health_.partitions_unavailable == 0 ? IfItIsLost(node) : "");
  }

  [[nodiscard]] std::string IfItIsLost(const std::string& node) const {
    if (status_.replication <= 1) return "";
    const bool can_shrink = ring_ != nullptr && CanDoWithoutTheDown(*ring_);
    return ", or if it is lost: " +
           (can_shrink ? fmt::format("kvctl remove {} --confirm {}", node, node)
                       : fmt::format("kvctl replace {} {}", node, NextName(status_)));
  }

  const ClusterStatus& status_;
  const Ring* const ring_;
  const std::span<const Job> jobs_;
  std::vector<std::string> full_disks_;
  std::vector<std::string> lagging_;  // The nodes that catch up.
  uint64_t unwritable_ = 0;           // Partitions whose owner's disk is full.
  uint64_t all_halted_ = 0;           // Partitions whose running replicas are all halted.
  bool makes_copies_ = false;         // Nodes that are up lack replicas, or data.
  bool has_halted_majority_ = false;  // In some group most replicas are halted, but not all.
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
  health.next.push_back(
      fmt::format("correct the files of {} (journalctl -u kvd@{} names the mistake), and reload",
                  Listed(failed), failed.front()));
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

Health CheckHealth(const ClusterStatus& status, const Ring* ring, std::span<const Job> jobs) {
  return HealthCheck(status, ring, jobs).Run();
}

Health CheckSettings(const ClusterStatus& status) {
  Health health;
  CheckVariants(status, &client::NodeLoad::rules_variant, "access rules", health);
  CheckVariants(status, &client::NodeLoad::users_variant, "Redis users", health);
  if (!health.problems.empty()) {
    health.meaning.emplace_back("a client that one node refuses may be served by another");
    health.next.emplace_back(
        "give every node the same cluster file, and reload it there: systemctl reload kvd@NODE");
  }
  CheckReloads(status, health);
  if (!health.problems.empty()) health.state = Health::State::kDegraded;
  return health;
}

Health DisplayedHealth(const ClusterStatus& status, const Ring* ring, std::span<const Job> jobs) {
  Health health = CheckHealth(status, ring, jobs);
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

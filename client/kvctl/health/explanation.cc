#include "client/kvctl/health/explanation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "client/kvctl/health/catch_up.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/term/layout.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::Job;
using client::JobKind;
using client::JobState;
using client::NodeState;
using client::NodeStatus;
using client::Ring;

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

class HealthExplanation {
 public:
  HealthExplanation(const ClusterStatus& status, const Ring* ring, std::span<const Job> jobs,
                    const Symptoms& symptoms, Health& health)
      : status_(status), ring_(ring), jobs_(jobs), symptoms_(symptoms), health_(health) {}

  void Run() {
    SayWhatItMeans();
    SayMaintenance();
    SayWhatNext();
  }

 private:
  // Says which writes wait for a replica that catches up; empty if none do.
  [[nodiscard]] std::string StalledWrites() const {
    // In a healthy cluster, only a change of voters stalls a partition, and only for a moment.
    if (health_.problems.empty()) return "";
    const std::string until =
        fmt::format("until {} {} caught up",
                    symptoms_.lagging.empty() ? "a replica" : Listed(symptoms_.lagging),
                    symptoms_.lagging.size() > 1 ? "have" : "has");
    if (status_.stalled_partitions > 0) {
      return fmt::format("writes to {} of {} partitions fail {}; reads there may fail too",
                         status_.stalled_partitions, status_.partitions, until);
    }
    // Owners of earlier releases do not report stalled partitions.
    if (symptoms_.lagging.empty() || health_.nodes_up == status_.nodes.size()) return "";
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

  void SayWhatItMeans() {
    const std::string stalled = StalledWrites();
    const uint64_t unavailable = health_.partitions_unavailable;
    if (unavailable > 0) {
      const char* code = symptoms_.all_halted > 0 ? "6 or 11" : "6";
      health_.meaning.push_back(
          unavailable >= status_.partitions
              ? fmt::format("no key is served: reads and writes are refused (rc {})", code)
              : fmt::format(
                    "{} of {} partitions are served; keys in the others are refused (rc {})",
                    status_.partitions - unavailable, status_.partitions, code));
    } else if (stalled.empty() && status_.replication > 1 && !IsRaisingReplicas(jobs_) &&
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
    } else if (symptoms_.makes_copies && health_.nodes_up == status_.nodes.size()) {
      health_.meaning.emplace_back(
          "until that is done, one more failure may stop keys, or changes");
    }
    if (status_.replication_wished > status_.replication) {
      health_.meaning.push_back(
          fmt::format("each key has {}, the cluster asks for {}: that needs more nodes",
                      Plural(status_.replication, "replica"), status_.replication_wished));
    }
    if (symptoms_.unwritable > 0) {
      health_.meaning.push_back(
          fmt::format("puts to {} of {} partitions are refused (rc 9); reads and deletes go on",
                      symptoms_.unwritable, status_.partitions));
    } else if (status_.replication > 1 && symptoms_.full_disks.size() * 2 >= status_.replication) {
      health_.meaning.emplace_back(
          "puts are refused (rc 9) where no majority has room; reads and deletes go on");
    } else if (!symptoms_.full_disks.empty() && stalled.empty()) {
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
    if (!lost.empty() && health_.partitions_unavailable > symptoms_.all_halted &&
        status_.replication > 1) {
      health_.next.emplace_back("if a majority is lost for good: kvd recover --help");
    }
    if (symptoms_.makes_copies) {
      health_.next.emplace_back("stop no node before it is done: kvctl wait --ready");
    }
    if (lost.empty()) SayWhatNextWithAllUp();
    if (!symptoms_.full_disks.empty()) {
      health_.next.push_back(fmt::format(
          "make room on the {} of {}: delete keys or other files, or add a node that "
          "takes a share (kvctl join {}); {}",
          symptoms_.full_disks.size() == 1 ? "disk" : "disks", Listed(symptoms_.full_disks),
          NextName(status_),
          status_.weakened_partitions > 0 ? "large partitions may want a larger disk, too"
                                          : "the rest happens by itself"));
    }
  }

  // Halted replicas can pass on their logs, but cannot make a snapshot.
  void SayWhatNextWithAllUp() {
    const bool lacks_owners = health_.partitions_unavailable > symptoms_.all_halted;
    if (symptoms_.has_halted_majority && (lacks_owners || symptoms_.makes_copies)) {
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
  const Symptoms& symptoms_;
  Health& health_;
};

}  // namespace

void ExplainHealth(const ClusterStatus& status, const Ring* ring, std::span<const Job> jobs,
                   const Symptoms& symptoms, Health& health) {
  HealthExplanation(status, ring, jobs, symptoms, health).Run();
}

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

}  // namespace kvd::kvctl

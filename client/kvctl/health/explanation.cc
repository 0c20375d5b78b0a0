#include "client/kvctl/health/explanation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <span>

#include "client/kvctl/health/absence.h"
#include "client/kvctl/health/catch_up.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/term/layout.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::Job;
using client::NodeState;
using client::NodeStatus;
using client::Ring;

class HealthExplanation {
 public:
  HealthExplanation(const Survey& survey, const Symptoms& symptoms, Health& health)
      : survey_(survey),
        status_(survey.status),
        ring_(survey.ring ? &*survey.ring : nullptr),
        jobs_(survey.known_jobs()),
        symptoms_(symptoms),
        health_(health) {}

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

  // The answering node may be the one that is cut off.
  void SayWhoServesMore() {
    const auto nodes_up = [](const ClusterStatus& status) {
      return std::ranges::count(status.nodes, NodeState::kUp, &NodeStatus::state);
    };
    const auto better = std::ranges::find_if(survey_.probes, [&](const Probe& probe) {
      return probe.status && nodes_up(*probe.status) > nodes_up(status_) &&
             probe.status->leaderless < health_.partitions_unavailable;
    });
    if (better == survey_.probes.end()) return;
    health_.meaning.push_back(
        fmt::format("that holds for the clients of {}; {} reaches more nodes: kvctl -e {} status",
                    status_.answered_by, better->node, better->address));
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
      SayWhoServesMore();
    } else if (stalled.empty() && status_.replication > 1 && !IsRaisingReplicas(jobs_) &&
               health_.nodes_up < status_.nodes.size()) {
      health_.meaning.push_back("every key is served" + WhatOneMoreFailureDoes());
    }
    if (!stalled.empty()) health_.meaning.push_back(stalled);
    if (unavailable == 0 && status_.halted.empty() && ring_ != nullptr &&
        !CanDoWithoutTheDown(*ring_)) {
      const std::vector<std::string> down = NamesOf(NodeState::kDown);
      if (!down.empty() && status_.cut_links.empty()) {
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

  void SayWhatNext() {
    const bool lacks_owners = health_.partitions_unavailable > symptoms_.all_halted;
    std::ranges::move(AdviceOnAbsentNodes(survey_, lacks_owners), std::back_inserter(health_.next));
    if (symptoms_.makes_copies) {
      health_.next.emplace_back("stop no node before it is done: kvctl wait --ready");
    }
    if (NamesOf(NodeState::kDown).empty()) SayWhatNextWithAllUp(lacks_owners);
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
  void SayWhatNextWithAllUp(bool lacks_owners) {
    if (symptoms_.has_halted_majority && (lacks_owners || symptoms_.makes_copies)) {
      health_.next.emplace_back(
          "if keys stay unavailable, see kvd recover --help, or restore a backup: the healthy "
          "replicas may be too far behind to catch up from the logs of the halted ones");
    } else if (lacks_owners) {
      health_.next.emplace_back(
          "look again in a second (kvctl status --watch); an election is short");
    }
  }

  const Survey& survey_;
  const ClusterStatus& status_;
  const Ring* const ring_;
  const std::span<const Job> jobs_;
  const Symptoms& symptoms_;
  Health& health_;
};

}  // namespace

void ExplainHealth(const Survey& survey, const Symptoms& symptoms, Health& health) {
  HealthExplanation(survey, symptoms, health).Run();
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

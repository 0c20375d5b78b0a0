#include "client/kvctl/health/absence.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "client/kvctl/health/link_faults.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/health/service_hints.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/term/layout.h"
#include "common/link_failure.h"

namespace kvd::kvctl {
namespace {

using client::Job;
using client::JobKind;
using client::NodeState;
using client::NodeStatus;

class AbsenceAdviser {
 public:
  AbsenceAdviser(const Survey& survey, bool lacks_owners)
      : survey_(survey), status_(survey.status), lacks_owners_(lacks_owners) {}

  std::vector<std::string> Run() {
    std::set<std::string> advised;  // A replacement may have the name of the node that it replaces.
    for (const NodeStatus& node : status_.nodes) {
      if (node.state != NodeState::kDown && node.state != NodeState::kJoining) continue;
      if (advised.insert(node.name).second && !AdviseOnRemoval(node)) Advise(node);
    }
    if (!advised.empty() && lacks_owners_ && !can_be_reached_ && !HasSingleReplicas()) {
      next_.emplace_back("if a majority is lost for good: kvd recover --help");
    }
    return std::move(next_);
  }

 private:
  [[nodiscard]] bool HasSingleReplicas() const {
    return status_.replication <= 1 || IsRaisingReplicas(survey_.known_jobs());
  }

  // The job in progress that removes or replaces `node`; null if there is none.
  [[nodiscard]] const Job* FindRemovalOf(const std::string& node) const {
    const auto jobs = survey_.known_jobs();
    const auto it = std::ranges::find_if(jobs, [&](const Job& job) {
      const bool removes = job.kind == JobKind::kRemove || job.kind == JobKind::kReplace;
      return removes && job.state != client::JobState::kAborting && !job.has_ended() &&
             !job.nodes.empty() && job.nodes.front() == node;
    });
    return it != jobs.end() ? &*it : nullptr;
  }

  [[nodiscard]] bool IsReplacementDownToo(const std::string& name) const {
    return std::ranges::count_if(status_.nodes, [&](const NodeStatus& node) {
             return node.name == name && node.state == NodeState::kDown;
           }) > 1;
  }

  // Returns false unless a job takes `node` out, and can do without it.
  bool AdviseOnRemoval(const NodeStatus& node) {
    const Job* job = IsReplacementDownToo(node.name) ? nullptr : FindRemovalOf(node.name);
    if (job == nullptr) return false;
    if (AwaitsRenewedNode(*job)) {
      next_.push_back(fmt::format("{} restarts with empty data (job {}); if it stays down, see {}",
                                  node.name, job->id, HintsFor(status_, node.name).log));
    } else if (lacks_owners_) {
      return false;
    } else if (job->id != 0) {
      next_.push_back(fmt::format("nothing for {0}: job {1} takes it out (kvctl jobs {1})",
                                  node.name, job->id));
    } else {
      next_.push_back(
          fmt::format("start {0}, which takes the place of {1} then; kvctl jobs --node {0} --abort "
                      "withdraws that",
                      job->nodes.back(), node.name));
    }
    return true;
  }

  void Advise(const NodeStatus& node) {
    switch (node.state == NodeState::kDown ? PresenceOf(survey_, node) : Presence::kUnknown) {
      case Presence::kUnknown:
        return AdviseOnSilent(node);
      case Presence::kRuns:
        can_be_reached_ = true;
        return;
      case Presence::kEmpty:
        return next_.push_back(
            lacks_owners_ ? fmt::format("stop {0}, and start it on its former data directory, "
                                        "which keys wait for: look at its mount and its path",
                                        node.name)
                          : AdviceOnEmptyNode(node.name));
      case Presence::kExpired:
        can_be_reached_ = true;
        return next_.push_back(AdviceOnExpiredCertificate(node.name));
      case Presence::kStranger:
        return AdviseOnStranger(node);
    }
  }

  // Through a tunnel, the address may lead to another machine than it does in the cluster.
  void AdviseOnStranger(const NodeStatus& node) {
    const client::PingAnswer& answer = *survey_.ProbeOf(node)->answer;
    const bool is_ours = answer.cluster_id == status_.cluster_id;
    next_.push_back(fmt::format(
        "{} of {} cluster {} answers at {}: stop it if it holds the port of {}", answer.node,
        is_ours ? "this" : "another", answer.cluster, node.address, node.name));
    next_.push_back(HowToStart(node));
  }

  void AdviseOnSilent(const NodeStatus& node) {
    if (ProvesListener(node.silent_reason) || ProvesNoPath(node.silent_reason)) {
      can_be_reached_ = true;
      if (ProvesListener(node.silent_reason)) return;
      return next_.push_back(fmt::format("if {} does not run: {}", node.name, HowToStart(node)));
    }
    if (node.maintenance_left > Duration::zero() && !lacks_owners_) {
      return next_.push_back(
          fmt::format("start {0} within {1}, or extend that: kvctl maintenance {0} --for TIME",
                      node.name, FormatAge(node.maintenance_left)));
    }
    next_.push_back(HowToStart(node) + IfItIsLost(node.name));
    const Probe* probe = survey_.ProbeOf(node);
    if (probe != nullptr && !probe->error.ends_with(link_failure::kRefused)) {
      next_.push_back(
          fmt::format("if {} runs, it hangs or is cut off: look at its machine, and at routes and "
                      "firewalls on the way to {}",
                      node.name, node.peer_address));
    }
  }

  [[nodiscard]] std::string HowToStart(const NodeStatus& node) const {
    const ServiceHints hints = HintsFor(status_, node.name);
    const bool is_awaited =
        FindRemovalOf(node.name) != nullptr && CountOnlyReplicas(survey_, node) > 0;
    return fmt::format("{} ({} says why it stopped){}", hints.start, hints.log,
                       is_awaited ? ": its removal waits for the only replica of some keys" : "");
  }

  // Empty if the node may have the only sound or complete replica of some keys.
  [[nodiscard]] std::string IfItIsLost(const std::string& node) const {
    const bool has_damage = std::ranges::any_of(status_.nodes, [&](const NodeStatus& other) {
      return other.name != node && other.load && other.load->damaged;
    });
    if (lacks_owners_ || has_damage || HasSingleReplicas()) return "";
    const bool can_shrink = survey_.ring && CanDoWithoutTheDown(*survey_.ring);
    return ", or if it is lost: " +
           (can_shrink ? fmt::format("kvctl remove {0} --confirm {0}", node)
                       : fmt::format("kvctl replace {} {}", node, NextName(status_)));
  }

  const Survey& survey_;
  const client::ClusterStatus& status_;
  const bool lacks_owners_;
  bool can_be_reached_ = false;  // Some absent node comes back if its link is mended.
  std::vector<std::string> next_;
};

}  // namespace

std::vector<std::string> AdviceOnAbsentNodes(const Survey& survey, bool lacks_owners) {
  return AbsenceAdviser(survey, lacks_owners).Run();
}

std::string AdviceOnEmptyNode(const std::string& node) {
  return fmt::format(
      "if {} has lost its data, wait until it has copied it: kvctl wait --ready --timeout 0; if "
      "only a mount or a path is wrong, stop it now, and start it on its former data directory",
      node);
}

std::string AdviceOnExpiredCertificate(const std::string& node) {
  return fmt::format(
      "kvctl cert issue node/{0} --config CLUSTER-FILE --renew, then copy the new certificate and "
      "key to {0}, which needs no restart",
      node);
}

std::string NextName(const client::ClusterStatus& status) {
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

}  // namespace kvd::kvctl

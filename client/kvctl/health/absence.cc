// Says what to do about the members that are down. It advises to start a node only if it is not
// known to run, and to give one up only if no key depends on it. link_faults.cc has the advice for
// the nodes that run.

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/node_texts.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/health/service_hints.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

using client::Job;
using client::JobKind;
using client::NodeState;
using client::NodeStatus;

class AbsenceAdviser {
 public:
  AbsenceAdviser(const Survey& survey, Health& health) : survey_(survey), health_(health) {}

  void Run() {
    std::set<std::string> advised;  // A replacement may have the name of the node that it replaces.
    for (const NodeStatus& node : status_.nodes) {
      if (node.state != NodeState::kDown && node.state != NodeState::kJoining) continue;
      if (advised.insert(node.name).second && !AdviseOnRemoval(node)) Advise(node);
    }
    if (advised.empty() || can_be_reached_ || HasSingleReplicas()) return;
    if (lacks_owners_) return Next("if a majority is lost for good: kvd recover --help");
    if (CannotChange()) {
      Next("no node can be replaced until one is back; if all are lost: kvd recover --help");
    }
  }

 private:
  void Next(const std::string& step) { health_.AddAdvice({.next = step}); }

  // The system group has few voters, so it can lose its majority first.
  [[nodiscard]] bool CannotChange() const {
    return !survey_.jobs && CountUp(status_) + 1 < status_.nodes.size();
  }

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
      Next(fmt::format("{} restarts with empty data (job {}); if it stays down, see {}", node.name,
                       job->id, HintsFor(status_, node.name).log));
    } else if (lacks_owners_) {
      return false;
    } else if (job->id != 0) {
      Next(fmt::format("nothing for {0}: job {1} takes it out (kvctl jobs {1})", node.name,
                       job->id));
    } else {
      Next(
          fmt::format("start {0}, which takes the place of {1} then; kvctl jobs --node {0} --abort "
                      "withdraws that",
                      job->nodes.back(), node.name));
    }
    return true;
  }

  // The peer address of a process that has the name of `node` and is not admitted; empty if none.
  [[nodiscard]] std::string FindNamesakeOf(const std::string& node) const {
    for (const NodeStatus& witness : status_.nodes) {
      if (!Reports(witness)) continue;
      for (const Incident& each : witness.load->incidents) {
        const bool is_duplicate = each.kind == Incident::Kind::kDuplicateName;
        if (is_duplicate && each.is_ongoing && each.node == node) return each.detail;
      }
    }
    return "";
  }

  // A maintenance admits no process from another address, because the cluster cannot tell a new
  // host from a stray copy. Only the operator knows whether the old host is lost.
  void AdviseOnLossInMaintenance(const NodeStatus& node) {
    if (node.maintenance_left == Duration::zero() || !MayBeGivenUp(node.name)) return;
    const std::string namesake = FindNamesakeOf(node.name);
    const bool listens = LinkFailureOf(node.silent_reason).proof == LinkFailure::Proof::kListener;
    if (listens && namesake.empty()) return;
    const std::string first_step = namesake.empty()
                                       ? MoveToNewHost(node.name) + ", then let it take over"
                                       : fmt::format("let the process at {} replace it", namesake);
    Next(fmt::format("if {0} is lost, {1} by ending the maintenance: kvctl maintenance {0} --end",
                     node.name, first_step));
  }

  void Advise(const NodeStatus& node) {
    switch (node.state == NodeState::kDown ? PresenceOf(survey_, node) : Presence::kUnknown) {
      case Presence::kUnknown:
        AdviseOnSilent(node);
        return AdviseOnLossInMaintenance(node);
      case Presence::kRuns:
        can_be_reached_ = true;
        return;
      case Presence::kEmpty:
        if (!FindNamesakeOf(node.name).empty()) AdviseOnLossInMaintenance(node);
        return AdviseOnEmpty(node.name);
      case Presence::kExpired:
        can_be_reached_ = true;
        return Next(AdviceOnExpiredCertificate(node.name));
      case Presence::kStranger:
        AdviseOnStranger(node);
        return AdviseOnLossInMaintenance(node);
    }
  }

  // `node` runs with an empty data directory under the name of a member.
  void AdviseOnEmpty(const std::string& node) {
    if (lacks_owners_) {
      return Next("stop " + node +
                  ", and start it on its former data directory, which keys wait for: "
                  "look at its mount and its path");
    }
    Next("if " + node +
         " has lost its data, wait until it has copied it: kvctl wait --ready --timeout 0; if "
         "only a mount or a path is wrong, stop it now, and start it on its former data directory");
  }

  // Through a tunnel, the address may lead to another machine than it does in the cluster.
  void AdviseOnStranger(const NodeStatus& node) {
    const client::PingAnswer& answer = *survey_.ProbeOf(node)->answer;
    const bool is_ours = answer.cluster_id == status_.cluster_id;
    Next(fmt::format("{} of {} cluster {} answers at {}: stop it if it holds the port of {}",
                     answer.node, is_ours ? "this" : "another", answer.cluster, node.address,
                     node.name));
    Next(HowToStart(node));
  }

  void AdviseOnSilent(const NodeStatus& node) {
    const auto proof = LinkFailureOf(node.silent_reason).proof;
    if (proof != LinkFailure::Proof::kNothing) {
      can_be_reached_ = true;
      if (proof == LinkFailure::Proof::kListener) return;
      return Next(fmt::format("if {} does not run: {}", node.name, HowToStart(node)));
    }
    if (node.maintenance_left > Duration::zero() && !lacks_owners_) {
      return Next(
          fmt::format("start {0} within {1}, or extend that: kvctl maintenance {0} --for TIME",
                      node.name, FormatAge(node.maintenance_left)));
    }
    Next(HowToStart(node) + IfItIsLost(node.name));
    const Probe* probe = survey_.ProbeOf(node);
    if (probe != nullptr && !probe->is_refused) {
      Next(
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

  // False if the node may have the only sound or complete replica of some keys.
  [[nodiscard]] bool MayBeGivenUp(const std::string& node) const {
    const bool has_damage = std::ranges::any_of(status_.nodes, [&](const NodeStatus& other) {
      return other.name != node && other.load && other.load->damaged;
    });
    return !lacks_owners_ && !has_damage && !HasSingleReplicas() && !CannotChange();
  }

  [[nodiscard]] static std::string MoveToNewHost(const std::string& node) {
    return fmt::format(
        "give {} the address of a new host in the cluster file, and start it there (\"Replace a "
        "node\" in manual/recovery.md)",
        node);
  }

  [[nodiscard]] std::string IfItIsLost(const std::string& node) const {
    if (!MayBeGivenUp(node)) return "";
    const bool can_shrink = survey_.ring && CanDoWithoutTheDown(*survey_.ring);
    return fmt::format(
        ", or if it is lost: {}{}", MoveToNewHost(node),
        can_shrink ? fmt::format(", or do without it: kvctl remove {0} --confirm {0}", node) : "");
  }

  const Survey& survey_;
  Health& health_;
  const client::ClusterStatus& status_ = survey_.status;
  const bool lacks_owners_ = CountUnserved(survey_) > 0;
  bool can_be_reached_ = false;  // Some absent node comes back if its link is mended.
};

}  // namespace

void AdviseOnAbsentNodes(const Survey& survey, Health& health) {
  AbsenceAdviser(survey, health).Run();
}

}  // namespace kvd::kvctl

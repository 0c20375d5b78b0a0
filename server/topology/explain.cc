// Implements Explain() of decision.h.
#include <fmt/format.h>

#include <chrono>

#include "common/check.h"
#include "common/text.h"
#include "server/topology/decision.h"
#include "server/topology/desired_placement.h"
#include "server/topology/silence.h"

namespace kvd::topology {
namespace {

std::string NameOf(const Topology& now, std::optional<NodeId> node) {
  if (!node) return "a node";
  if (const Member* member = now.Find(*node); member != nullptr) return member->card.name;
  return fmt::format("node {}", node->value);
}

std::string JobName(const Rejection& rejection) {
  return fmt::format("job {}", rejection.job ? rejection.job->value : 0);
}

Refusal InUse(const Rejection& rejection, const Topology& now) {
  const Member& member = *now.Find(*rejection.node);
  const NodeCard& card = member.card;
  const std::string uuid = card.uuid.ToString();
  const std::string message = [&] {
    if (rejection.why == Rejection::Why::kIsMember) {
      return fmt::format(
          "{0} is a member of cluster {1} already, only a new node can replace another; let the "
          "other one leave, or remove it if it is lost; if {0} itself has lost its data, start it "
          "with an empty data directory",
          card.name, now.cluster_name);
    }
    if (rejection.why == Rejection::Why::kUuidInUse) {
      return fmt::format("{} is the UUID of {} at {}; was a data directory copied?", uuid,
                         card.name, card.peer_address);
    }
    return fmt::format(
        "name {} is in use by {} at {}; if that node is lost, a new one of its name "
        "replaces it {} s after it fell silent{}",
        card.name, uuid, card.peer_address, kDownAfter / std::chrono::seconds(1),
        member.maintenance_until == 0 ? ""
                                      : fmt::format(", but from another address only after its "
                                                    "maintenance: kvctl maintenance {} --end",
                                                    card.name));
  }();
  return {.reason = Reason::kNameInUse, .message = message, .metadata = {{"expected", uuid}}};
}

Refusal RemovedBefore(const Rejection& rejection, const Topology& now) {
  for (const Removed& removed : now.removed) {
    if (removed.id != rejection.node) continue;
    return {.reason = Reason::kNodeRemoved,
            .message = fmt::format("{} was removed at epoch {}, the cluster is at {}; it can join "
                                   "as new, with an empty data directory",
                                   removed.name, removed.at.value, now.epoch.value)};
  }
  KVD_UNREACHABLE("a rejection names who was removed");
}

Refusal Unsafe(std::string message) {
  return {.reason = Reason::kUnsafeChange, .message = std::move(message)};
}

Refusal InTheWay(const Rejection& rejection, std::string message) {
  return {.reason = Reason::kJobConflict,
          .message = std::move(message),
          .metadata = {{"job", fmt::to_string(rejection.job->value)}}};
}

Refusal Bad(std::string message) {
  return {.reason = Reason::kBadRequest, .message = std::move(message)};
}

}  // namespace

Refusal Explain(const Rejection& rejection, const Topology& now) {
  const std::string name = NameOf(now, rejection.node);
  const std::string job = JobName(rejection);
  switch (rejection.why) {
    case Rejection::Why::kBadCard:
      return Bad("a node needs a name, a UUID and a peer address of its own");
    case Rejection::Why::kNoMembers:
      return Bad("the list of nodes is empty or not in order");
    case Rejection::Why::kNameInUse:
    case Rejection::Why::kUuidInUse:
    case Rejection::Why::kIsMember:
      return InUse(rejection, now);
    case Rejection::Why::kRemovedBefore:
      return RemovedBefore(rejection, now);
    case Rejection::Why::kNoSuchNode:
      return Bad(fmt::format("{} is no member of cluster {}", name, now.cluster_name));
    case Rejection::Why::kBusy:
      if (!rejection.node) {
        return InTheWay(rejection, job + " is under way; wait for it or abort it");
      }
      return InTheWay(rejection,
                      fmt::format("{} is under way for {}; wait for it or abort it", job, name));
    case Rejection::Why::kAlreadyInProgress:
      return InTheWay(rejection, fmt::format("{} does that already", job));
    case Rejection::Why::kFewerCopies:
      return Unsafe(
          fmt::format("{} would remain and there are {} replicas; use replace, or "
                      "accept fewer",
                      Plural(Placeable(now).size() - 1, "node"), now.replication));
    case Rejection::Why::kBadReplication:
      return Bad(fmt::format("a key has 1 to {} replicas", kMaxReplication));
    case Rejection::Why::kTooFewNodes:
      return Unsafe(fmt::format(
          "each replica needs a node of its own, and cluster {} has {}; add nodes first",
          now.cluster_name, Plural(Placeable(now).size(), "node")));
    case Rejection::Why::kLowersReplication:
      return Unsafe(
          fmt::format("with fewer than {} replicas the data survives fewer failures; to go on, add "
                      "--accept-fewer-replicas",
                      now.desired_replication));
    case Rejection::Why::kNoNodeLeft:
      return Unsafe("no node would be left to hold the data");
    case Rejection::Why::kStillDesired:
      return Unsafe(fmt::format("the ring still has replicas on {}", name));
    case Rejection::Why::kWrongState:
      return Unsafe(fmt::format("{} is not in the state for that", name));
    case Rejection::Why::kNotDone:
      return InTheWay(rejection, fmt::format("{} waits for {}", job, name));
    case Rejection::Why::kNoSuchJob:
      return Bad(fmt::format("there is no {}", job));
    case Rejection::Why::kJobEnded:
      return Bad(fmt::format("{} has ended", job));
    case Rejection::Why::kNoWayBack:
      return Unsafe(fmt::format("{} cannot be undone; it goes on", job));
    case Rejection::Why::kCountedOn:
      return InTheWay(
          rejection, fmt::format("{} takes out {}, and too few nodes would remain for {} replicas; "
                                 "wait for it or abort it first",
                                 job, name, now.replication));
    case Rejection::Why::kTooOld:
      return {.reason = Reason::kNodeTooOld,
              .message = fmt::format("every node of cluster {} knows feature level {}, and this "
                                     "one's kvd does not; start it with the release of the others",
                                     now.cluster_name, now.feature_level),
              .metadata = {{"expected", fmt::to_string(now.feature_level)}}};
    case Rejection::Why::kNothingToDo:
      return Bad("there is nothing to do");
  }
  KVD_UNREACHABLE("every rejection is explained");
}

}  // namespace kvd::topology

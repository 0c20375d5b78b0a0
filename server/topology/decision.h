// Applies a command to a topology. The result is the next topology, or a rejection with a reason.
// Decisions are deterministic and total. The same commands in the same order give the same bytes on
// every node, even if the commands are invalid.
//
// Every change of the members that hold replicas makes a new desired placement
// (desired_placement.h) and starts a job. The reconciler (reconciler.h) carries it out step by
// step. Progress comes back as the commands FinishJoin, FinishRemoval and FinishJob
// (job_progress.h).
//
// Several jobs may run at the same time if no node is in two of them. They share one desired
// placement, so a partition never has more than one target.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <variant>

#include "common/refusal.h"
#include "server/topology/command.h"
#include "server/topology/topology.h"

namespace kvd::topology {

struct Rejection {
  enum class Why : uint8_t {
    kBadCard,            // A NodeCard is incomplete, repeated, or does not match its member.
    kNoMembers,          // The list of nodes is empty or not in ascending order.
    kNameInUse,          // The requested name belongs to the member `node`.
    kUuidInUse,          // The requested UUID belongs to the member `node`.
    kIsMember,           // `node` cannot replace another node: it is a member already.
    kRemovedBefore,      // The UUID belonged to `node`, which was removed.
    kNoSuchNode,         // `node` is not a member.
    kBusy,               // `job` is in progress and blocks this change, of `node` if it is set.
    kAlreadyInProgress,  // `job` is already making this change.
    kFewerCopies,        // Without `node` there would be fewer nodes than replicas.
    kBadReplication,     // The number of replicas is out of range.
    kTooFewNodes,        // More replicas are asked for than there are nodes.
    kLowersReplication,  // Fewer replicas are asked for, without consent.
    kNoNodeLeft,         // No node would be left to hold replicas.
    kStillDesired,       // The desired placement still has a replica on `node`.
    kWrongState,         // The member state of `node` does not permit the command.
    kNotDone,            // `job` cannot finish: `node` is still joining or leaving.
    kNoSuchJob,          // `job` is unknown.
    kJobEnded,           // `job` has already ended.
    kNoWayBack,          // `job` cannot be undone.
    kTooOld,             // The node's release does not know the cluster's feature level.
    kCountedOn,          // An abort would leave too few nodes, because `job` is removing `node`.
    kNothingToDo,        // The command would change nothing.
  };
  Why why = Why::kNothingToDo;
  std::optional<NodeId> node = std::nullopt;
  std::optional<JobId> job = std::nullopt;

  friend bool operator==(const Rejection&, const Rejection&) = default;
};

using Decision = std::variant<Topology, Rejection>;

// Returns the topology after `command`, with the next epoch, or a rejection. `at` does not affect
// the decision. If the command starts a job, `at` is recorded in Job::asked_at.
[[nodiscard]] Decision Decide(const Topology& now, Index at, const Command& command);

// Records `time` in the jobs that `next` starts or ends.
[[nodiscard]] Topology WithJobTimes(const Topology& now, Topology next, UnixMillis time);

// Turns a rejection into a refusal for users. `now` is the topology that was passed to Decide().
[[nodiscard]] Refusal Explain(const Rejection& rejection, const Topology& now);

}  // namespace kvd::topology

// Which step one group needs next to reach its desired replicas. The rules of a single change:
//
// - One change at a time. There is no step while the configuration is uncommitted or joint.
// - A new replica begins as a learner, and votes once it has caught up. The joint change that makes
//   the last desired replica a voter also removes the replicas that are not desired any more. They
//   are never removed before.
// - There are two exceptions, in which a learner that has caught up takes the place of an undesired
//   voter at once. The first is that this voter is silent: its replica is not worth waiting for.
//   The second is that the node of a desired replica is silent. It may have been wiped, and may
//   then be unable to rejoin until the running jobs end. So these jobs must not wait for it.
// - A change of voters is requested only if the live replicas are a majority of both the old and
//   the new voters. A voter is removed only if CheckRemoval() allows it.
// - An existing replica on a desired node counts as the desired replica, even if the topology has
//   another id for it. Such a replica comes from an earlier desired placement.
// - The addition of a new replica may be lost with the log of a deposed leader. It is then
//   requested again under the same id. So a node may ban an id for good (with a tombstone) only if
//   no committed configuration names the id *and* the topology does not want it any more.
// - A leader that is to be removed transfers its leadership first (Step in reports.h).
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "server/topology/reports.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// Why a group has not reached its desired replicas yet.
struct Obstacle {
  enum class Why : uint8_t {
    kNoReport,          // The group has not yet reported to the system group's current leader.
    kChangeInProgress,  // The group's Raft configuration is uncommitted or joint.
    kCatchingUp,        // The learner on `node` has not caught up yet.
    kNodeSilent,        // `node` should hold a replica, and is silent.
    kNodeStalled,       // `node` should hold a replica, and cannot write or apply in time.
    kVoterBehind,       // The voter on `node` is to stay, and has not caught up.
    kVoterDamaged,      // The voter on `node` is to stay, and is damaged or may be.
    kNoMajority,        // Too many of the old or of the new voters are silent.
    kTurn,              // The limit on concurrent steps or transfers is reached.
    kRate,              // The byte budget for new transfers is spent.
    kAsked,             // This call of Reconcile() has requested the group's next step.
  };
  Why why = Why::kAsked;
  std::optional<NodeId> node = std::nullopt;

  friend bool operator==(const Obstacle&, const Obstacle&) = default;
};

struct GroupChange {
  bool as_desired = false;
  std::optional<Step> step = std::nullopt;  // A step to take at once, as it moves no data.
  uint32_t transfers = 0;                   // The number of learners that are receiving data now.

  // Replicas that may be added as learners. Each needs a transfer of the whole partition.
  std::vector<raft::ReplicaDescriptor> newcomers = {};
  std::optional<Obstacle> obstacle = std::nullopt;  // Why `step` and `newcomers` are empty.
};

// Under heavy writes thousands of entries are always in flight. A learner that lacks at most this
// much of the committed log has therefore caught up, however many entries that is.
inline constexpr uint64_t kCaughtUpBytes = 1U << 20U;

// A voter that is no part of the fastest majority may be further behind, and still keep up.
inline constexpr uint64_t kKeepsUpBytes = 16U << 20U;

// Why the group cannot do without the voters that `voters` leaves out; nullopt if it can, or if
// there are none. The reconciler asks before it requests a step, and the group's leader asks again,
// by its own knowledge, before it proposes the step.
//
// A replica *keeps up* if it is active and caught up, and its node is not stalled.
//
// 1. All that stay keep up. A group that had fewer such voters keeps as many as it had, and at
//    least a majority.
// 2. A majority of those that stay is sound and keeps up; of one or two voters, that is all. A
//    group that had fewer such voters keeps as many as it had, and at least one if a sound voter
//    goes. More cannot be asked, because damage is repaired only after all jobs have ended.
//
// So a dead or damaged voter can go while another one is damaged or away, and a new replica can
// take the place of any voter.
// REQUIRES: `voters` is not empty.
[[nodiscard]] std::optional<Obstacle> CheckRemoval(
    const GroupReport& report, const std::vector<raft::ReplicaDescriptor>& voters,
    const Health& health);

// The next change of a group, given its leader's report and its `desired` replicas. `silent` lists
// the nodes that are not heard. A learner may vote if it is at most `caught_up` entries behind.
[[nodiscard]] GroupChange NextChange(const std::vector<raft::ReplicaDescriptor>& desired,
                                     const GroupReport& report, const std::set<NodeId>& silent,
                                     uint64_t caught_up, const Health& health = {});

// The step that adds the first `count` newcomers. REQUIRES: count <= change.newcomers.size().
[[nodiscard]] Step AddLearners(const GroupReport& report, const GroupChange& change, size_t count);

}  // namespace kvd::topology

// What the cluster is: its members, its ring, the voters of the system group, the jobs that change
// all of this, and the epoch that numbers them. It is decided in one place, one command after
// another (decision.h), and passed on unchanged. Every node holds the same bytes for the same
// epoch. README.md explains how a cluster is founded and how it changes.
//
// The ring here is the desired placement. Which replicas a group really has is written in its own
// Raft configuration. The reconciler (reconciler.h) moves the replicas until both agree.
//
// Pure. Threading: values; shared as shared_ptr<const Topology>, immutable.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/features.h"
#include "common/key_placement.h"
#include "common/owner_preference.h"
#include "common/status.h"
#include "common/types.h"
#include "common/uuid.h"
#include "server/raft/configuration.h"
#include "server/topology/standbys.h"

namespace kvd::topology {

// The cluster-wide settings of the cluster file, which must be equal on all nodes at founding.
struct ClusterTerms {
  std::string name;
  uint32_t partitions = 0;
  uint32_t replication = 0;             // Configured replicas per partition.
  std::vector<std::string> node_names;  // All nodes in the cluster file, sorted by name.
  Index first_index = 0;

  friend bool operator==(const ClusterTerms&, const ClusterTerms&) = default;
};

// How a node introduces itself. The UUID is its identity; the addresses may change.
struct NodeCard {
  std::string name;
  Uuid uuid;
  std::string address;
  std::string peer_address;
  std::string zone;
  uint32_t feature_level = kFeatureLevel;  // What its release supports (common/features.h).

  friend bool operator==(const NodeCard&, const NodeCard&) = default;
};

// kJoining: still receiving its replicas. kActive: a full member. kLeaving: its replicas are being
// moved away. A leaving member ends up in Topology::removed, or active again if its job is aborted.
enum class MemberState : uint8_t { kJoining = 1, kActive = 2, kLeaving = 3 };

struct Member {
  NodeId id;
  NodeCard card;
  MemberState state = MemberState::kActive;

  // The member is not removed automatically before this time of the cluster. 0: no maintenance.
  UnixMillis maintenance_until = 0;

  [[nodiscard]] bool TakesReplicas() const { return state != MemberState::kLeaving; }

  friend bool operator==(const Member&, const Member&) = default;
};

// A former member. It is kept so that the node learns of its removal and cannot reuse its UUID.
// One that is forgotten is refused as a stranger, because ids are never reused.
struct Removed {
  static constexpr size_t kMaxKept = 1024;

  NodeId id;
  Uuid uuid;
  std::string name;
  Epoch at;  // The first epoch without this node.

  friend bool operator==(const Removed&, const Removed&) = default;
};

// Identifies a Job. Ids start at 1 and are never reused.
using JobId = Id<struct JobIdTag, uint64_t>;

enum class JobKind : uint8_t {
  kJoin = 1,
  kLeave = 2,    // A live node hands over its replicas and then stops.
  kRemove = 3,   // The replicas of a lost node are rebuilt on other nodes.
  kReplace = 4,  // A new node takes the place of a member.
  kRebalance = 5,
  kReplication = 6,  // The number of replicas changes.
};

// There is no state for a stuck job. Whether a job is stuck is derived from the groups' reports.
enum class JobState : uint8_t { kRunning = 1, kAborting = 2, kDone = 3, kAborted = 4 };

// Job::asked_by of an automatic removal.
inline constexpr std::string_view kAskedByRemoveAfter = "remove_after";

// A long-running change of the cluster.
struct Job {
  JobId id = {};
  JobKind kind = JobKind::kJoin;
  JobState state = JobState::kRunning;
  std::string asked_by = {};
  Index asked_at = 0;              // The epoch in which the job started.
  std::vector<NodeId> nodes = {};  // The nodes that join, leave or are replaced, in order of id.
  uint64_t copies_to_add = 0;      // Replicas to create, as computed when the job started.

  // Only for kReplication: Topology::desired_replication before and after the job.
  uint32_t replication_before = 0;
  uint32_t replication_after = 0;

  // By the cluster's time. 0: not yet, or not recorded. See WithJobTimes().
  UnixMillis started_at = 0;
  UnixMillis ended_at = 0;

  [[nodiscard]] bool HasEnded() const {
    return state == JobState::kDone || state == JobState::kAborted;
  }
  [[nodiscard]] bool Concerns(NodeId node) const;

  // Whether this is a damaged node's turn to start empty, and it has not come back yet.
  [[nodiscard]] bool AwaitsRenewal() const {
    return kind == JobKind::kReplace && nodes.size() == 1 && !HasEnded();
  }

  friend bool operator==(const Job&, const Job&) = default;
};

// Who may do what. Nodes only store it and compare revisions; their gateways enforce it.
struct HeldAccess {
  uint32_t revision = 1;
  std::string policy = {};  // See security/policy_record.h. Empty: the cluster files decide.

  friend bool operator==(const HeldAccess&, const HeldAccess&) = default;
};

inline constexpr Epoch kFoundingEpoch{1};

struct Topology {
  Uuid cluster_id;
  std::string cluster_name;
  Epoch epoch;

  // The feature level that every member supports, at least kLowestLevel. Test it with Permits().
  uint32_t feature_level = kFeatureLevel;

  // The feature level at founding, which a recovery keeps. 0 if it was below 7.
  uint32_t founding_level = 0;

  // The number of replicas that the founders' file or the latest job has asked for, and the number
  // that the ring has. The ring has fewer if there are too few nodes.
  uint32_t desired_replication = 0;
  uint32_t replication = 0;

  // Whether a key with a tag, like `cart:{u42}`, is placed by the tag alone
  // (common/key_placement.h). It is false in clusters that were founded below feature level 3.
  bool key_tags = false;

  // The log index (in term 0) at which a new, empty replica of a partition starts. Fixed at
  // founding. Versions are log indexes, and request ids that are based on a lower index are
  // refused. A high value therefore invalidates the versions and request ids of an earlier cluster.
  Index first_index = 0;

  std::vector<Member> members;  // The current members, in order of id.

  // The desired replicas of each partition, in an order that spreads the owners evenly. A replica
  // id listed here applies only if the replica has to be created: a replica that is still on the
  // node from an earlier placement keeps its own id. Ids are never reused.
  std::vector<std::vector<raft::ReplicaDescriptor>> ring;

  // The desired voters of the system group, in order of node id.
  std::vector<raft::ReplicaDescriptor> system_voters;

  std::vector<Removed> removed;  // Former members, in order of removal.
  std::vector<Job> jobs;         // Unfinished jobs and the latest ended ones, in order of id.

  // The next ids to allocate. All ids in use are lower.
  NodeId next_node{1};
  ReplicaId next_replica{1};
  JobId next_job{1};

  HeldAccess access = {};
  Standbys standbys = {};
  OwnerPreference preference = {};

  [[nodiscard]] uint32_t partitions() const { return static_cast<uint32_t>(ring.size()); }
  [[nodiscard]] KeyPlacement key_placement() const { return {partitions(), key_tags}; }
  [[nodiscard]] Index FirstIndexOf(GroupId group) const {
    return group == kSystemGroup ? 0 : first_index;
  }

  // Whether nodes of this cluster may write, propose and send `feature`: every member can read it.
  [[nodiscard]] bool Permits(Feature feature) const { return Includes(feature_level, feature); }

  // Whether the cluster has never been without `feature`, which is of level 7 or higher.
  [[nodiscard]] bool WasFoundedWith(Feature feature) const {
    return Includes(founding_level, feature);
  }

  // The nodes of a partition, the best owner first: the ring's order with `preference` applied.
  // It only says who campaigns first, so nodes may disagree. REQUIRES: partition < partitions().
  [[nodiscard]] std::vector<NodeId> OwnerOrder(PartitionId partition) const;

  // The replica on the first of these nodes.
  [[nodiscard]] const raft::ReplicaDescriptor& PreferredOwner(PartitionId partition) const;

  [[nodiscard]] bool IsPreferred(NodeId node) const;

  // Look up a member; nullptr if there is none. While a wiped node is being replaced, its old and
  // new identity are both members with the same name, and FindName() returns the new one.
  [[nodiscard]] const Member* Find(NodeId id) const;
  [[nodiscard]] const Member* Find(const Uuid& uuid) const;
  [[nodiscard]] const Member* FindName(std::string_view name) const;

  [[nodiscard]] const Removed* FindRemoved(const Uuid& uuid) const;

  // The job with this id; nullptr if there is none, or it ended so long ago that it was dropped.
  [[nodiscard]] const Job* FindJob(JobId id) const;

  // The unfinished job that includes `node`; nullptr if there is none.
  [[nodiscard]] const Job* FindJobOf(NodeId node) const;

  // The unfinished job that changes the number of replicas; nullptr if there is none.
  [[nodiscard]] const Job* FindReplicationJob() const;

  // `replication`, but the lower of the two numbers while a job changes it. Use it wherever
  // something relies on other replicas.
  [[nodiscard]] uint32_t AssuredReplication() const;

  // Whether it is the node's turn to start empty; see StartRenewal in command.h.
  [[nodiscard]] bool AwaitsRenewalOf(NodeId node) const {
    const Job* job = FindJobOf(node);
    return job != nullptr && job->AwaitsRenewal();
  }

  // Whether the ring or the system group should have a replica on the node.
  [[nodiscard]] bool IsDesiredOn(NodeId node) const;

  friend bool operator==(const Topology&, const Topology&) = default;
};

// Builds the topology of epoch 1: assigns node ids in order of name, places the replicas and
// chooses the voters of the system group. Its feature level is the lowest among the cards.
// REQUIRES: names are unique, `terms.partitions` is a power of two, and no card is below
// kLowestLevel.
[[nodiscard]] Topology FoundTopology(const Uuid& cluster_id, const ClusterTerms& terms,
                                     std::vector<NodeCard> cards);

// The encoding of a topology on disk and on the wire: a format byte, the fields, a checksum.
// Decoding fails with DATA_LOSS for damage or inconsistency, and with FAILED_PRECONDITION for a
// format or feature level newer than this build. Format 2 is the oldest that is read. Format 3 adds
// the cards' feature levels. Format 4 has the same fields, and means that the cluster has key tags.
// Format 5 adds a nonzero first index. Format 6 has any first index, and the founding level.
// Format 7 adds whether there are key tags, and the access, once that has changed.
// Format 8 adds each member's maintenance, while there is any.
// A job of the kind kReplication has two more fields, and needs at least format 8.
// Format 9 adds the standbys, once there has been one. Format 10 adds each job's times, while any
// job has one. Format 11 adds the preferred node and zone, while there is a preference.
// Format 12 has the removed members with varints, once there is one. Its preference may be empty.
[[nodiscard]] std::string EncodeTopology(const Topology& topology);

// Decodes a record that a peer has sent. A level below kLowestLevel is FAILED_PRECONDITION, because
// that cluster may have members that cannot read what this build writes.
[[nodiscard]] StatusOr<Topology> DecodeTopology(std::string_view bytes);

// Decodes a record of any release from this node's disk or from the system group, and lifts it.
[[nodiscard]] StatusOr<Topology> DecodeStoredTopology(std::string_view bytes);

// Decodes a record of any release, and leaves its feature levels as they are.
[[nodiscard]] StatusOr<Topology> DecodeAsStored(std::string_view bytes);

// Raises the cluster and every card to at least kLowestLevel. The epoch stays, so all nodes get the
// same bytes without a decision, which a cluster with a lost member could not make. This is safe
// only once no node of an older release runs; see server/daemon/data/cold_start.h.
[[nodiscard]] Topology Lifted(Topology topology);

// FAILED_PRECONDITION, naming both values, unless a cluster file's `terms` match what was fixed at
// founding: name, partitions, and the first index if the file sets one.
[[nodiscard]] Status CheckTerms(const ClusterTerms& terms, const Topology& topology);

}  // namespace kvd::topology

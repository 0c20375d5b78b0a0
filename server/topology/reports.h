// What the leaders of groups report to the leader of the system group, and which steps it asks them
// for. A group's Raft configuration is the truth, and a report shows how its leader saw it. A step
// is a request that the group's leader accepts or refuses (raft::Replica::ProposeChange): it is a
// compare-and-set on the index of the configuration.
//
// Pure values. Threading: values; Reports is confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/types.h"
#include "server/raft/configuration.h"

namespace kvd::topology {

// The pseudo partition id of the system group in reports and steps. GroupOf() maps it to group 0.
inline constexpr PartitionId kSystemPartition{UINT32_MAX};
static_assert(GroupOf(kSystemPartition) == kSystemGroup);

// "partition 12", or "the system group".
[[nodiscard]] std::string NameOfGroup(PartitionId partition);

// A leader's view of another member of its group.
struct MemberProgress {
  ReplicaId id;
  uint64_t behind = 0;    // How many log entries the member lags behind the leader.
  bool active = false;    // The leader heard the member within the last election timeout.
  bool snapshot = false;  // The member is waiting for a snapshot, or receiving one.

  // The estimated bytes that it lacks of a snapshot, or of the committed log. nullopt: not known.
  std::optional<uint64_t> behind_bytes = {};

  friend bool operator==(const MemberProgress&, const MemberProgress&) = default;
};

struct GroupReport {
  PartitionId partition;
  raft::ReplicaDescriptor leader;
  Term term = 0;
  Index configuration_index = 0;
  bool settled = false;  // The current configuration is committed and not joint.
  raft::Configuration configuration;
  std::vector<MemberProgress> members;
  uint64_t bytes = 0;
  uint64_t keys = 0;

  [[nodiscard]] const MemberProgress* Find(ReplicaId id) const;

  // Whether the leader hears this member. True for the leader itself.
  [[nodiscard]] bool IsActive(ReplicaId id) const;

  // How many of `bytes` have yet to reach `node` before its replica can vote. 0 for a voter.
  [[nodiscard]] uint64_t BytesToCopyTo(NodeId node) const;

  friend bool operator==(const GroupReport&, const GroupReport&) = default;
};

// What a node's latest heartbeats say about the replicas on it.
struct NodeHealth {
  bool is_heard = true;     // If not, the other fields say nothing.
  bool is_stalled = false;  // It cannot write or apply in time.
  bool is_damaged = false;  // Its files have damage, which may be in any of its replicas.
  std::set<PartitionId> damaged_replicas = {};  // Those that are known to be damaged.
};

// A node without an entry is healthy.
using Health = std::map<NodeId, NodeHealth>;

// A configuration that a group's leader should propose, if its current configuration still has
// index `if_index` and its term is `term`. `voters` lists the desired replicas first: existing
// voters, then promoted learners, each in ring order.
//
// A leader that is not in `voters` first transfers its leadership to a healthy voter that is. The
// step is then sent again to the new leader, once that leader reports. If there is no such voter,
// the leader proposes the step, and leads the group until its own removal is committed.
struct Step {
  PartitionId partition;
  Term term = 0;
  Index if_index = 0;
  std::vector<raft::ReplicaDescriptor> voters;
  std::vector<raft::ReplicaDescriptor> learners;

  friend bool operator==(const Step&, const Step&) = default;
};

// Holds the newest report of each group, on the leader of the system group. A new leader starts
// with no reports, because steps that earlier leaders requested may have made old reports stale.
class Reports {
 public:
  // `term` is the term of the system group's leader.
  explicit Reports(Term term) : term_(term) {}

  // Stores `report`, which was addressed to the system group's leader of term `asked_in`. Returns
  // false if that is not this object's term, or if the report is malformed or older than the stored
  // one. If both reports have the same Raft configuration, the new one replaces the stored one.
  bool Take(Term asked_in, GroupReport report);

  // The newest report of the group of `partition`; nullptr if the group has not reported yet.
  [[nodiscard]] const GroupReport* Of(PartitionId partition) const;

  // The size in bytes of each reported partition. `partitions` is the number of partitions.
  [[nodiscard]] std::map<PartitionId, uint64_t> Sizes(uint32_t partitions) const;

  [[nodiscard]] size_t size() const { return reports_.size(); }

 private:
  Term term_;
  std::map<PartitionId, GroupReport> reports_;
};

}  // namespace kvd::topology

// Plans the recovery of a cluster that has permanently lost a majority. From the disks of the
// surviving nodes it chooses the replica from which each group continues, and the new topology.
//
// Each group continues from the replica with the highest last entry: by term, then index, then the
// lower node id. That replica becomes the only voter, and its whole log counts as committed. All
// other replicas are removed and rebuilt from it. A group without any replica restarts empty.
//
// A group's next term is above every term that its replicas have seen. Its next index is far above
// the last index of every group, so that no version is ever reused, not even that of a lost value.
// The group's own highest index would not be enough: after an earlier recovery, its lost replicas
// may have been as far ahead as the other groups.
//
// The recovered cluster gets a new random id. It therefore ignores nodes of the old cluster, copies
// of surviving nodes, and nodes of a cluster that was recovered from the same backup before.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <vector>

#include "common/types.h"
#include "server/raft/configuration.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// A replica found on the disk of a surviving node.
struct FoundReplica {
  GroupId group;
  raft::ReplicaDescriptor replica;
  Term term = 0;       // The replica's current term.
  Term last_term = 0;  // The term of its last entry; 0 if it has none.
  Index last_index = 0;
  raft::Configuration configuration;  // The last configuration in its log, committed or not.

  // True if the disk is an old copy, which may lack writes that the node acknowledged later. The
  // group may still continue from this replica, but the replica counts towards no majority.
  bool outdated = false;

  bool is_damaged = false;  // A sound replica with the same log is preferred.
};

struct GroupSalvage {
  // What a group loses. kNone: the surviving voters, without outdated ones, are a majority, so they
  // have every acknowledged write. kLastWrites: they are a minority, so the latest acknowledged
  // writes may be missing. kEverything: no replica survived.
  enum class Loss : uint8_t { kNone, kLastWrites, kEverything };

  GroupId group;
  Loss loss = Loss::kNone;
  std::optional<FoundReplica> best = {};  // The replica to continue from, if any survived.
  // How many voters of `best`'s configuration survived, not counting those with outdated disks.
  size_t voters_given = 0;

  // `replica` becomes the only voter. It starts as if from a snapshot with this index and term.
  raft::ReplicaDescriptor replica = {};
  Term term = 0;
  Index index = 0;
};

struct Salvage {
  Topology topology;
  std::vector<GroupSalvage> groups;  // The system group first, then the partitions in order.

  [[nodiscard]] size_t Count(GroupSalvage::Loss loss) const;

  // Whether every group still has a majority. If so, just starting the surviving nodes is enough.
  [[nodiscard]] bool LosesNothing() const {
    return Count(GroupSalvage::Loss::kNone) == groups.size();
  }
};

// Plans the recovery. `newest` is the newest topology on any survivor. Members not in `survivors`
// are removed. Running jobs are aborted, and joining or leaving survivors become active.
// `cluster_id` must be a new, unique id. REQUIRES: `survivors` is a non-empty set of members of
// `newest`; `replicas` were found on them, at most one per group and node.
[[nodiscard]] Salvage PlanSalvage(const Topology& newest, const std::set<NodeId>& survivors,
                                  const std::vector<FoundReplica>& replicas,
                                  const Uuid& cluster_id);

// Whether this cluster has ever been recovered by PlanSalvage().
[[nodiscard]] bool WasSalvaged(const Topology& topology);

}  // namespace kvd::topology

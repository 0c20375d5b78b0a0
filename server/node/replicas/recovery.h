// Loads the state from which a node starts: its topology, and its replicas from the log and the
// store. Inconsistent state is an error, and is never repaired by guessing.
//
// Pure, except for the log and the store that are passed in.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/node/core/outvoted.h"
#include "server/partition/state_machines.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"
#include "server/topology/topology.h"

namespace kvd::node {

struct RecoveredReplica {
  PartitionId partition;
  ReplicaId id;  // The replica's id; 0: created at founding, id not recorded yet.
  // The group's first members. Empty if `id` is 0; the founding topology then determines them.
  raft::Configuration initial;
  raft::Restored restored;
  uint64_t keys = 0;
  uint64_t bytes = 0;  // Keys plus values.
  uint64_t log_bytes = 0;
  UnixMillis time = 0;
  Index first_index = 0;  // The group's log starts after this index. Not set by Recover().
  partition::SharedTransactions transactions = {};
  partition::SharedHistory history = {};
  Status damage = {};  // If not OK, the replica has halted.
};

struct Recovery {
  std::optional<topology::Topology> topology;  // The stored topology; nullopt: none is stored yet.
  std::vector<RecoveredReplica> replicas;

  // By partition, the highest replica id that was removed from this node.
  std::map<PartitionId, ReplicaId> tombstones;

  OutvotedMarks outvoted;  // The stored marks that still apply.

  // The amount of log that was read, which determines the recovery time.
  uint64_t entries = 0;
  uint64_t bytes = 0;
};

// Opens each partition in the state machines of its shard, and loads its log. Nothing on disk
// depends on the number of shards.
//
// Call it once, first. `topology` and `outvoted`: the stored records, if any. Resets logs on disk
// that a snapshot had replaced when the process died, and drops the data of removed replicas.
// Returns DATA_LOSS, naming the partition, if its log and data do not match. Also returns DATA_LOSS
// if there are replicas but no topology, because the topology is durable before the first replica
// is created.
[[nodiscard]] StatusOr<Recovery> Recover(storage::Log& log,
                                         std::span<partition::StateMachines> shards,
                                         const std::optional<std::string>& topology,
                                         const std::optional<std::string>& outvoted = std::nullopt);

}  // namespace kvd::node

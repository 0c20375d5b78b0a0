// What a Node starts from: its settings, and what start-up found on the disk.
//
// Pure values.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "server/heartbeat/handback.h"
#include "server/node/core/settings.h"
#include "server/node/core/shard.h"
#include "server/node/replicas/recovery.h"
#include "server/storage/recent_changes.h"
#include "server/topology/founding.h"
#include "server/topology/incarnation_table.h"

namespace kvd::node {

struct NodeOptions {
  Shard shard = {};
  topology::Founding::Options founding;
  PeerOptions peers;
  ReplicaOptions replicas;
  SnapshotOptions snapshots;
  heartbeat::Handback::Options handback;
  SystemGroupOptions system;
  RequestLimits limits;

  // The retry interval for an operation that found no reachable owner.
  Duration retry_every = std::chrono::milliseconds(10);

  // How long an operation waits for a majority that is not reachable before it is refused.
  Duration majority_timeout = std::chrono::milliseconds(200);

  // How often an atomic read is tried without locks before it takes them.
  uint32_t optimistic_read_tries = 2;

  // A node is stalled if a log write takes `stalled_after` longer than the commits of its peers, or
  // if its applier or a reader makes no progress for `data_stalled_after` plus twice the delay of
  // its peers. It then hands over all its leaderships, and accepts none for `stall_pause`.
  Duration stalled_after = std::chrono::milliseconds(500);
  Duration data_stalled_after = std::chrono::seconds(3);
  Duration stall_pause = std::chrono::seconds(10);

  // How often a replica that has lost contact with its group asks whether it is still a member.
  Duration inquire_every = std::chrono::seconds(1);

  // The memory for recent changes, while the cluster is watched. For all shards together.
  uint64_t recent_event_bytes = 32U << 20U;

  // What start-up found on the disk; replicas and tombstones of this shard only.
  std::vector<RecoveredReplica> recovered;
  std::map<PartitionId, ReplicaId> tombstones;
  std::optional<topology::IncarnationTable> incarnations;  // As stored; nullopt: none is on disk.
  OutvotedMarks outvoted = {};                             // Of all shards.
  bool was_damaged = false;  // An earlier process has found damage. See ForgetEarlierDamage().
  std::vector<Duration> crashed_ago = {};  // Since the last orderly stop, the oldest first.

  // StateMachines::changes() of every shard, in order. Without them, every atomic read takes locks.
  std::vector<std::shared_ptr<const storage::ShardChanges>> recent_changes = {};
};

// Splits the options of a whole node into those for each of its `count` shards.
[[nodiscard]] std::vector<NodeOptions> Divide(NodeOptions options, uint32_t count);

}  // namespace kvd::node

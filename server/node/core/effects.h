// What a node wants done. server/driver carries it out, and reports back
// through the node's On...() methods.
//
// Pure values.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/log.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/core/scan_work.h"
#include "server/partition/state_machines.h"
#include "server/partition/transfers.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"
#include "server/topology/founding.h"
#include "server/topology/incarnation_table.h"

namespace kvd::node {

// Look up `key`, then call OnRead().
struct ReadJob {
  Ticket ticket;
  PartitionId partition;
  std::string key;
  bool omit_value = false;  // Only the version is asked for.
};

// Read what a follower misses from the log, then call OnFetched().
struct FetchJob {
  PartitionId partition;
  raft::Fetch fetch;
};

// Snapshots, for partition::Transfers. Read the next chunk of a stream, then call OnChunkRead();
// end a stream; write a chunk that arrived, then call OnChunkWritten().
struct ChunkRead {
  partition::StreamId stream;
  PartitionId partition;
  uint64_t max_bytes = 256U << 10U;
};
struct ChunkWrite {
  partition::StreamId stream;
  PartitionId partition;
  NodeId peer;
  std::string bytes;
};

// Let the partition be what was received, then call OnInstalled().
struct InstallJob {
  PartitionId partition;
  raft::SnapshotPoint snapshot;
};

// A member to keep a link with. Of a pair, the one with the lower id dials.
struct LinkTarget {
  NodeId id;
  Uuid uuid;
  std::string name;
  std::string peer_address;
  bool dial = false;
  std::string other_address = {};  // Where it may be too; empty: nowhere else.

  friend bool operator==(const LinkTarget&, const LinkTarget&) = default;
};

struct LinkSet {
  Uuid cluster_id;
  std::vector<LinkTarget> targets;
  std::vector<topology::Removed> removed = {};  // Who is told so if it dials.
};

// A message from one shard of a node to another.
struct ShardMessage {
  std::optional<topology::Topology> topology;              // On the disk, and in force from now on.
  std::optional<topology::IncarnationTable> incarnations;  // Of the other nodes, on the disk.
  Membership membership;
  bool damaged = false;  // See Damage.
  std::vector<ScanOrder> scan_orders = {};
  std::vector<ScanResult> scan_results = {};
};

using CallAnswer = std::pair<CallId, Answer>;

// The work on the store and on stored entries of the log.
struct DiskJobs {
  std::vector<partition::ApplyJob> applies;  // Committed entries; reported with OnApplied().
  std::vector<InstallJob> installs;
  std::vector<ReadJob> reads;
  std::vector<FetchJob> fetches;
  std::vector<ChunkRead> chunk_reads;
  std::vector<partition::StreamId> chunk_closes;
  std::vector<ChunkWrite> chunk_writes;
  std::vector<PartitionId> drops;  // The data of removed replicas; reported with OnDropped().
  std::vector<partition::SweepJob> sweeps;  // Reported with OnSwept().
};

struct Effects : DiskJobs {
  // To be made durable in this order. OnDurable() reports the number of each group's last write.
  std::vector<raft::Write> appends;

  // May be done in any order with all other work on the disk.
  std::vector<ScanJob> scans;

  // What leaders of groups answered to steps that this node sent.
  std::vector<StepAnswer> step_answers;

  // Entries the log may forget. The replicas know already.
  std::vector<storage::Log::Prefix> truncations;

  std::vector<CallAnswer> answers;
  std::vector<std::pair<NodeId, Frame>> frames;

  // Hello calls, answers to them, and what must be durable before OnBound() and OnStored().
  topology::FoundingEffects founding;

  // A record to be made durable, then OnIncarnationsStored().
  std::optional<std::string> incarnations;

  // The disk of this node is older than what the node has said, for this reason: nothing on it may
  // be used any more, and nothing else of this be carried out.
  std::optional<std::string> condemned;

  // This node is no member any more: everything it held is elsewhere. It has to stop.
  bool removed = false;

  // The data is damaged, and the cluster can do without it: the node should start anew with an
  // empty data directory. Repeated for as long as that is so.
  bool renew = false;

  // The members changed: keep links with exactly these, once the messages between shards are
  // delivered.
  std::optional<LinkSet> links;

  // For the other shards of this node: OnShardMessage(), in this order.
  std::map<uint32_t, ShardMessage> shard_messages;

  std::vector<LogLine> log;
};

}  // namespace kvd::node

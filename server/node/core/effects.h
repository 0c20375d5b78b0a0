// The I/O that a node requests. server/driver performs it, and reports the results through the
// node's On...() methods.
//
// Pure values.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/log.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/core/scan_work.h"
#include "server/node/core/shard_message.h"
#include "server/node/core/watch_work.h"
#include "server/partition/state_machines.h"
#include "server/partition/transfers.h"
#include "server/raft/replica.h"
#include "server/storage/log.h"
#include "server/topology/founding.h"

namespace kvd::node {

// Look up `key`, then call OnRead().
struct ReadJob {
  Ticket ticket;
  PartitionId partition;
  std::string key;
  bool omit_value = false;  // Only the version is asked for.
  Instant deadline = Instant::max();
  Version cached = 0;  // The value of this version is not asked for either.
};

// Look up the parts of `key` and then its version, and call OnPartsRead().
struct PartsJob {
  Ticket ticket;
  PartitionId partition;
  std::string key;
  std::vector<PartNumber> numbers;
  Instant deadline = Instant::max();

  // Only find out whether a write of the key and of these parts could read all that it needs.
  bool is_probe = false;
};

// Read the log entries that a follower lacks, then call OnFetched().
struct FetchJob {
  PartitionId partition;
  raft::Fetch fetch;
};

// Snapshot transfer jobs for partition::Transfers. ChunkRead reads the next chunk to send and ends
// with OnChunkRead(). ChunkWrite stores a received chunk and ends with OnChunkWritten().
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
  uint32_t sequence = 0;
};
struct ChunkWritten {
  partition::StreamId stream;
  PartitionId partition;
  NodeId peer;
  bool ok = false;
  uint32_t sequence = 0;
  uint64_t bytes = 0;
  bool is_early =
      false;  // An earlier chunk is missing. The sender repeats both if it hears nothing.
};

// The data of a replica is durable up to the entry `through`, and its log takes `log_bytes`.
struct Flushed {
  PartitionId partition;
  Index through = 0;
  uint64_t log_bytes = 0;
};

// Replace the partition's data by the received snapshot, then call OnInstalled().
struct InstallJob {
  PartitionId partition;
  raft::SnapshotPoint snapshot;
};

// A member to keep a connection with. Of two nodes, the one with the lower id dials.
struct LinkTarget {
  NodeId id;
  Uuid uuid;
  std::string name;
  std::string peer_address;
  bool dial = false;
  std::string other_address = {};  // A second peer address to try; empty if there is none.

  friend bool operator==(const LinkTarget&, const LinkTarget&) = default;
};

struct LinkSet {
  Uuid cluster_id;
  std::vector<LinkTarget> targets;
  std::vector<topology::Removed> removed = {};  // Former members; refused if they dial.
};

using CallAnswer = std::pair<CallId, Answer>;

// The work on the store and on stored entries of the log.
struct DiskJobs {
  std::vector<partition::ApplyJob> applies;  // Committed entries; reported with OnApplied().
  std::vector<InstallJob> installs;
  std::vector<ReadJob> reads;
  std::vector<PartsJob> part_reads;
  std::vector<FetchJob> fetches;
  std::vector<ChunkRead> chunk_reads;
  std::vector<partition::StreamId> chunk_closes;
  std::vector<ChunkWrite> chunk_writes;
  std::vector<PartitionId> drops;  // Removed replicas whose data to delete; see OnDropped().
  std::vector<partition::SweepJob> sweeps;  // Searches for expired keys; see OnSwept().
};

// Every scalar needs an initializer, because Node::TakeEffects() does not zero the struct.
struct Effects : DiskJobs {
  // Raft log writes, to be made durable in order. OnDurable() reports each group's last one.
  std::vector<raft::Write> appends;

  // Range reads for scans, and reads for watchers that catch up. They need no ordering with any
  // other disk work.
  std::vector<ScanJob> scans;
  std::vector<EventsJob> event_reads;
  std::vector<CheckJob> checks;

  // The group leaders' replies to the membership changes that this node requested.
  std::vector<StepAnswer> step_answers;

  // Log prefixes to delete from disk. The local replicas already treat these entries as gone.
  std::vector<storage::Log::Prefix> truncations;

  std::vector<CallAnswer> answers;
  std::vector<WatchUpdate> updates;
  std::vector<std::pair<NodeId, Frame>> frames;

  // The I/O for founding or joining a cluster: Hello messages to send, and records to store. The
  // driver reports a stored record with OnBound() or OnTopologyStored().
  topology::FoundingEffects founding;

  // The encoded table of each peer's latest run. Make it durable, then call OnIncarnationsStored().
  std::optional<std::string> incarnations;

  // The encoded marks of all outvoted replicas. Make them durable, then call OnOutvotedStored().
  std::optional<std::string> outvoted;

  // Set, with the reason, if the disk has lost writes that the node acknowledged. The data must not
  // be used again, and no other effect may be carried out.
  std::optional<std::string> condemned;

  // The node was removed from the cluster and its data has moved to other nodes. It must stop.
  bool removed = false;

  // Set if the node should restart with an empty data directory, because its data is corrupt and
  // it is its turn (repair/renewal_planner.h). Set repeatedly while that holds.
  bool renew = false;

  // Set if the members changed: keep links with exactly these nodes. Apply this after delivering
  // `shard_mail`.
  std::optional<LinkSet> links;

  // Messages for the other shards of this node, to be delivered in order to OnShardMessage().
  ShardMail shard_mail;

  std::vector<LogLine> log;
};

}  // namespace kvd::node

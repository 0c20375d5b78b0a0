// The results of a node's work on the disk, and their way back to the shard that asked for them.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/large_variant.h"
#include "common/status.h"
#include "common/types.h"
#include "server/node/core/effects.h"
#include "server/node/core/get_parts.h"

namespace kvd::node {
class Node;
}

namespace kvd::driver {

// Reports that the group's log writes are durable, up to the one with sequence number `number`.
struct Durable {
  GroupId group;
  uint64_t number = 0;
};

// Reports which node-wide record has become durable.
enum class Stored : uint8_t { kBinding, kTopology, kIncarnations, kOutvoted };

struct ReadResult {
  node::Ticket ticket;
  StatusOr<std::optional<storage::StoredValue>> value;
};

struct PartsResult {
  node::Ticket ticket;
  StatusOr<node::FoundParts> found;
};

struct ScanResult {
  node::Ticket ticket;
  StatusOr<partition::ScanRead> read;
};

struct EventsResult {
  node::Ticket ticket;
  StatusOr<partition::WatchPage> read;
};

struct FetchResult {
  PartitionId partition;
  ReplicaId follower;
  StatusOr<std::vector<storage::LogEntry>> entries;
};

struct ChunkResult {
  partition::StreamId stream;
  StatusOr<partition::Transfers::Chunk> chunk;
};

using WriteResult = node::ChunkWritten;

struct InstallResult {
  PartitionId partition;
  raft::SnapshotPoint snapshot;
  StatusOr<uint64_t> keys;
  partition::SharedTransactions transactions = {};
  partition::SharedHistory history = {};
};

struct SweepResult {
  PartitionId partition;
  StatusOr<partition::Swept> swept;
  Duration took{};
};

struct DropResult {
  PartitionId partition;
};

using Flushed = node::Flushed;

using Report = LargeVariant<Durable, Stored, partition::Applied, ReadResult, ScanResult,
                            EventsResult, FetchResult, ChunkResult, WriteResult, InstallResult,
                            SweepResult, DropResult, Flushed, node::CheckResult, PartsResult>;
using Reports = std::vector<Report>;

// The shard that the report is for, in a node of `shards` shards.
[[nodiscard]] uint32_t ShardOf(const Report& report, uint32_t shards);

void Deliver(Report&& report, node::Node& node, Instant now);
void DeliverAll(Reports reports, node::Node& node, Instant now);

}  // namespace kvd::driver

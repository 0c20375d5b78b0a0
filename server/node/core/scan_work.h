// The messages and jobs by which a node's components, its shards and its driver serve scans.
//
// Pure values.
#pragma once

#include <cstdint>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::node {

// The numbers of rounds, their pages and their jobs are above all tickets of requests.
inline constexpr uint64_t kFirstRoundNumber = uint64_t{1} << 63U;

// Asks a shard to confirm its partitions for a round of short pages; see scan/shard_confirmer.h.
struct ConfirmOrder {
  uint64_t number = 0;               // Belongs to the shard that asks.
  std::vector<Commit> commits = {};  // Empty: all partitions, at their present read indexes.
};

// The result of a ConfirmOrder. Its lists ascend by partition.
struct Confirmation {
  // What Expiry::NowForReads() was at the instant `at`.
  struct Time {
    PartitionId partition;
    UnixMillis time = 0;
    Instant at;
  };

  uint64_t number = 0;
  bool has_failed = false;        // An owner is not confirmed, or a replica is behind.
  std::vector<Commit> here = {};  // Sound replicas of this node have applied these.
  std::vector<Commit> elsewhere = {};
  std::vector<Time> times = {};  // Of `here`, if the node has several shards.
};

// Has another shard gather a page from the owners of its partitions.
struct ScanOrder {
  Ticket ticket;
  Scan scan;
  Instant deadline;
  std::vector<Index> bounds = {};  // Those of all partitions, if the page needs a proof.
};

// The page or the refusal that resulted from a ScanOrder, or from ScanRounds.
struct ScanResult {
  Ticket ticket;  // Identifies the client's scan.
  Result result;
  std::vector<Commit> applied = {};  // What the owners of an order with bounds have applied.
};

// The driver runs ScanSnapshots::Read(), then calls OnScanned(). It may skip reads past `deadline`.
struct ScanJob {
  Ticket ticket;
  ScanQuery query;
  std::vector<partition::ScanSource> sources;
  Instant deadline;
  uint64_t round = 0;  // Not 0: jobs of one round have the same sources, and may share a moment.
};

}  // namespace kvd::node

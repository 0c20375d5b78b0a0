// The messages and jobs by which a node's components, its shards and its driver serve scans.
//
// Pure values.
#pragma once

#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::node {

// Sent by the first shard to have another shard gather a page from its own partitions.
struct ScanOrder {
  Ticket ticket;
  Scan scan;
  Instant deadline;
};

// The page or the refusal that resulted from a ScanPart or a ScanOrder, or from ScanRounds.
struct ScanResult {
  Ticket ticket;  // Identifies the client's scan.
  Result result;
  std::vector<PartitionId> asked = {};  // The partitions that the ScanPart covered.
};

// Work for ScanGatherer. It is queued, so that this is never re-entered.
struct ScanInbox {
  std::vector<Ticket> scans;  // Scans accepted from clients.
  std::vector<ScanResult> results;

  [[nodiscard]] bool empty() const { return scans.empty() && results.empty(); }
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

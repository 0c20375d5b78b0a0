// What the parts of a node, its shards and its driver hand each other to serve scans.
//
// Pure values.
#pragma once

#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/operation.h"
#include "server/node/core/request_table.h"
#include "server/partition/scan_read.h"

namespace kvd::node {

// From the first shard to another: gather the page from your partitions.
struct ScanOrder {
  Ticket ticket;
  Scan scan;
  Instant deadline;
};

// The page or the refusal that came of a ScanPart, or of a ScanOrder.
struct ScanResult {
  Ticket ticket;  // Of the scan.
  Result result;
  std::vector<PartitionId> asked = {};  // By the part.
};

// Work for ScanGatherer and ScanExecutor. It is queued, so that they are never re-entered.
struct ScanInbox {
  std::vector<Ticket> scans;  // Accepted from clients.
  std::vector<Ticket> parts;  // To be read on this node.
  std::vector<ScanResult> results;

  [[nodiscard]] bool empty() const { return scans.empty() && parts.empty() && results.empty(); }
};

// Call ScanSnapshots::Read(), then OnScanned(). After the deadline an empty ScanRead will do.
struct ScanJob {
  Ticket ticket;
  ScanQuery query;
  std::vector<partition::ScanSource> sources;
  Instant deadline;
};

}  // namespace kvd::node

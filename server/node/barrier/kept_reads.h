// An owner's part in an atomic read that comes in pieces. It reads keys from the state that it has
// kept for the read's snapshot. That state never changes, so this needs no lock or confirmation.
//
// Pure. Threading: confined to the node.
#pragma once

#include <set>

#include "common/status.h"
#include "server/node/requests/shard_parts.h"
#include "server/partition/reads/scan_read.h"

namespace kvd::node {

class KeptReads {
 public:
  explicit KeptReads(const ShardParts& shard) : shard_(shard) {}

  // REQUIRES: the request is an errand with the step ReadKept.
  void OnReadKept(Ticket ticket, const Request& request);

  [[nodiscard]] bool IsReading(Ticket job) const { return reading_.contains(job); }
  void OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read);

 private:
  const ShardParts& shard_;
  std::set<Ticket> reading_;
};

}  // namespace kvd::node

// What the purposes that lock ranges of keys have in common: snapshots, range checks and atomic
// watches. Each owner takes a RangeHold, which also keeps new keys of the ranges waiting.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "server/node/barrier/read_barrier.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class RangePurpose : public ReadBarrier::Purpose {
 public:
  // Each round keeps the writers of the ranges waiting, so most callers try only this often.
  static constexpr uint32_t kFewRounds = 3;

  [[nodiscard]] std::span<const PartitionId> partitions() const override { return partitions_; }
  [[nodiscard]] Errand LockRequest(PartitionId partition) const override;
  [[nodiscard]] Errand ReleaseRequest(PartitionId partition, Grant grant,
                                      bool is_intact) const override;
  [[nodiscard]] Errand CancelRequest(PartitionId partition) const override;
  [[nodiscard]] Refusal GiveUp(bool is_out_of_rounds) const override;

 protected:
  // The ranges of `hold` are set to those of `ranges` that are not empty.
  // REQUIRES: there is such a range.
  RangePurpose(RangeHold hold, std::span<const RangeCheck> ranges,
               std::vector<PartitionId> partitions);

  [[nodiscard]] const Age& age() const { return hold_.age; }

 private:
  RangeHold hold_;
  const std::vector<PartitionId> partitions_;
};

}  // namespace kvd::node

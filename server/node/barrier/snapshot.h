// Takes a snapshot of ranges. Each owner opens its state under the lock, and keeps it in KeptCuts
// if the lock was still valid at its release.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "server/node/barrier/range_purpose.h"

namespace kvd::node {

class SnapshotPurpose : public RangePurpose {
 public:
  // The id under which the owners keep their states. The caller must have it released.
  using Outcome = std::variant<uint64_t, Refusal>;
  using Done = std::function<void(Outcome)>;

  // Without `max_rounds`, it is tried until the deadline. REQUIRES: a range is not empty.
  SnapshotPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                  std::optional<uint32_t> max_rounds, Done done);

  [[nodiscard]] std::optional<uint32_t> max_rounds() const override { return max_rounds_; }
  void BeginRound(uint32_t round) override;
  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override;
  [[nodiscard]] Errand ReleaseRequest(PartitionId partition, Grant grant,
                                      bool is_intact) const override;
  void DiscardRound() override;
  void OnConsistent() override;
  void OnFailed(Refusal refusal) override;

 protected:
  // Locks only `partitions`. REQUIRES: the others have no key of the ranges.
  SnapshotPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                  std::vector<PartitionId> partitions, std::optional<uint32_t> max_rounds,
                  Done done);

  [[nodiscard]] std::optional<uint64_t> id() const { return id_; }

 private:
  const ShardParts& shard_;
  const std::optional<uint32_t> max_rounds_;
  const Done done_;

  // The id of the present round. If there is only one partition, its owner chooses it.
  std::optional<uint64_t> id_;
};

}  // namespace kvd::node

// Keeps the younger writers of some ranges waiting, until the transaction that has reserved them
// commits. It reads nothing and guarantees nothing, so the locks need not overlap in time, and no
// release follows.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <utility>

#include "server/node/barrier/range_purpose.h"

namespace kvd::node {

class RangeReservationPurpose final : public RangePurpose {
 public:
  using Done = std::function<void(std::optional<Refusal>)>;

  // REQUIRES: a range is not empty.
  RangeReservationPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges, Age age,
                          Done done)
      : RangePurpose({.age = age, .purpose = HoldPurpose::kReservation}, ranges,
                     PartitionsOf(ranges, shard.context.topology->key_placement())),
        done_(std::move(done)) {}

  [[nodiscard]] bool NeedsRelease() const override { return false; }
  [[nodiscard]] Verdict OnGranted(PartitionId /*partition*/, LockGranted /*granted*/) override {
    return {};
  }
  void OnConsistent() override { done_(std::nullopt); }
  void OnFailed(Refusal refusal) override { done_(std::move(refusal)); }

 private:
  const Done done_;
};

}  // namespace kvd::node

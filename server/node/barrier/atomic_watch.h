// Finds a state at which an atomic watch may end an update. Each owner reads nothing under the
// lock, and only says how far it has applied its log.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/barrier/range_purpose.h"

namespace kvd::node {

class AtomicWatchPurpose final : public RangePurpose {
 public:
  using Positions = std::map<PartitionId, AppliedPosition>;
  using Outcome = std::variant<Positions, Refusal>;
  using Done = std::function<void(Outcome)>;

  // REQUIRES: the range is not empty.
  AtomicWatchPurpose(Age age, KeyRange range, std::vector<PartitionId> partitions, Done done)
      : RangePurpose({.age = age, .purpose = HoldPurpose::kMoment},
                     std::vector{RangeCheck{std::move(range)}}, std::move(partitions)),
        done_(std::move(done)) {}

  [[nodiscard]] std::optional<uint32_t> max_rounds() const override { return kFewRounds; }

  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override {
    positions_[partition] = std::get<AppliedPosition>(granted.reply);
    return {};
  }

  void OnConsistent() override { done_(std::move(positions_)); }
  void OnFailed(Refusal refusal) override { done_(std::move(refusal)); }

 private:
  const Done done_;
  Positions positions_;
};

}  // namespace kvd::node

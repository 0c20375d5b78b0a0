// Finds a state at which an atomic watch may end an update. Each owner says how far it has applied
// its log. For a watcher that lags, it also keeps that state as a snapshot.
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
#include "server/node/barrier/snapshot.h"

namespace kvd::node {

struct WatchedState {
  using Outcome = std::variant<WatchedState, Refusal>;
  using Done = std::function<void(Outcome)>;

  std::map<PartitionId, AppliedPosition> positions = {};
  std::optional<uint64_t> snapshot = {};  // If it is set, the caller must have it released.
};

class AtomicWatchPurpose final : public RangePurpose {
 public:
  // REQUIRES: the range is not empty.
  AtomicWatchPurpose(Age age, KeyRange range, std::vector<PartitionId> partitions,
                     WatchedState::Done done)
      : RangePurpose({.age = age, .purpose = HoldPurpose::kMoment},
                     std::vector{RangeCheck{std::move(range)}}, std::move(partitions)),
        done_(std::move(done)) {}

  [[nodiscard]] std::optional<uint32_t> max_rounds() const override { return kFewRounds; }

  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override {
    state_.positions[partition] = std::get<AppliedPosition>(granted.reply);
    return {};
  }

  void OnConsistent() override { done_(std::move(state_)); }
  void OnFailed(Refusal refusal) override { done_(std::move(refusal)); }

 private:
  const WatchedState::Done done_;
  WatchedState state_;
};

class WatchSnapshotPurpose final : public SnapshotPurpose {
 public:
  // REQUIRES: the range is not empty, and the cluster permits Feature::kWatchSnapshots.
  WatchSnapshotPurpose(const ShardParts& shard, KeyRange range, std::vector<PartitionId> partitions,
                       WatchedState::Done done)
      : SnapshotPurpose(shard, std::vector{RangeCheck{std::move(range)}}, std::move(partitions),
                        kFewRounds, [this](const Outcome& outcome) { Report(outcome); }),
        report_(std::move(done)) {}

  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override {
    state_.positions[partition] = std::get<StateOpened>(granted.reply).applied;
    return SnapshotPurpose::OnGranted(partition, std::move(granted));
  }

 private:
  void Report(const Outcome& outcome) {
    if (const auto* refusal = std::get_if<Refusal>(&outcome)) return report_(*refusal);
    state_.snapshot = std::get<uint64_t>(outcome);
    report_(std::move(state_));
  }

  const WatchedState::Done report_;
  WatchedState state_;
};

}  // namespace kvd::node

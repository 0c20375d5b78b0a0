// Takes a snapshot of ranges whose states all replicas keep. Each owner logs a SnapshotMark under
// its lock (snapshot_marks.h), and the state at that entry is the partition's part of the snapshot.
//
// Pure. Threading: confined to the node.
#pragma once

#include <functional>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/barrier/snapshot.h"

namespace kvd::node {

class ReplicatedSnapshotPurpose final : public SnapshotPurpose {
 public:
  // If the outcome is an id, `marks` is as in SnapshotToken.
  using DoneWithMarks = std::function<void(const Outcome& outcome, std::vector<Index> marks)>;

  // REQUIRES: a range is not empty, and the cluster permits Feature::kSnapshotMarks.
  ReplicatedSnapshotPurpose(const ShardParts& shard, std::span<const RangeCheck> ranges,
                            DoneWithMarks done)
      : SnapshotPurpose(shard, ranges, kFewRounds,
                        [this](const Outcome& outcome) { report_(outcome, std::move(marks_)); }),
        report_(std::move(done)),
        marks_(shard.context.topology->partitions()) {}

  // Only the reply to a Release says that the mark is committed, so even one partition needs it.
  [[nodiscard]] bool NeedsRelease() const override { return true; }

  [[nodiscard]] Errand LockRequest(PartitionId partition) const override {
    Errand errand = SnapshotPurpose::LockRequest(partition);
    std::get<RangeHold>(errand.step).replicated_as = id();
    return errand;
  }

  [[nodiscard]] Verdict OnGranted(PartitionId partition, LockGranted granted) override {
    marks_[partition.value] = std::get<StateOpened>(granted.reply).mark.value_or(0);
    return {};
  }

 private:
  const DoneWithMarks report_;
  std::vector<Index> marks_;
};

}  // namespace kvd::node

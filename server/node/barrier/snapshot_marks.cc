#include "server/node/barrier/snapshot_marks.h"

namespace kvd::node {

// The other replicas keep the state only if they know that the snapshot is in use. They are told on
// the same links that carry the entry, and so they know it before they apply the entry.
std::optional<Index> SnapshotMarks::Propose(PartitionId partition, uint64_t snapshot) {
  shard_.CheckReigns(partition);
  const Index index = shard_.Propose(partition, partition::SnapshotMark{snapshot});
  if (index == 0) return std::nullopt;
  shard_.cuts.OnSnapshotRead(snapshot);
  return index;
}

void SnapshotMarks::AnswerWhenApplied(Ticket release, Index mark) {
  const PartitionId partition = shard_.RequestOf(release).partition;
  shard_.router.table().Move(release, Stage::kLog, shard_.context.now);
  waiting_[partition].push_back({release, shard_.TermOf(partition), mark});
  OnApplied(partition);
}

void SnapshotMarks::OnApplied(PartitionId partition) {
  const auto all = waiting_.extract(partition);
  if (all.empty()) return;
  for (const Waiting& waiting : all.mapped()) {
    const Request* request = shard_.Find(waiting.release);
    // In another term, another entry may have taken the place of the mark.
    const bool is_same_reign = shard_.Reigns(partition) && shard_.TermOf(partition) == waiting.term;
    if (request == nullptr || request->answered || !is_same_reign) {
      shard_.Reply(waiting.release, Broken{});
    } else if (shard_.router.AppliedOf(partition) < waiting.mark) {
      waiting_[partition].push_back(waiting);
    } else {
      shard_.gets.AnswerIfOwner(waiting.release, Unbroken{});
    }
  }
}

void SnapshotMarks::OnOwnershipLost(PartitionId partition) {
  const auto all = waiting_.extract(partition);
  if (all.empty()) return;
  for (const Waiting& waiting : all.mapped()) shard_.Reply(waiting.release, Broken{});
}

}  // namespace kvd::node

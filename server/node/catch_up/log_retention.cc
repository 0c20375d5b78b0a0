#include "server/node/catch_up/log_retention.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::node {
namespace {

// The part of the replica's log that only other members need.
uint64_t RetainedBytesOf(const LocalReplica& replica) {
  const Index limit = replica.releasable();
  if (replica.raft().NeededAfter().value_or(limit) >= limit) return 0;
  return replica.log_bytes() - replica.LogBytesAfter(limit);
}

}  // namespace

void LogRetention::SetBudget(uint64_t bytes) {
  budget_ = bytes;
  has_work_ = has_work_ || retained_bytes_ > 0;
}

// A log is judged only when its beginning is needed. Until then its size includes entries that
// nobody needs, or the member is catching up.
void LogRetention::OnFlushed(const Flushed& flushed) {
  const LocalReplica* replica = replicas_->Get(flushed.partition);
  if (replica == nullptr) return;
  replicas_->OnFlushed(flushed);
  const Index disposable = replica->disposable();
  const Index unneeded = std::min(disposable, replica->raft().NeededAfter().value_or(disposable));
  if (!Truncate(*replica, unneeded) && !IsWorthRetaining(*replica)) {
    Release(*replica, disposable, Pins::kKeep);
  }
  has_work_ = has_work_ || retained_bytes_ > 0 || RetainedBytesOf(*replica) > 0;
}

bool LogRetention::IsWorthRetaining(const LocalReplica& replica) const {
  return replica.log_bytes() <= std::max(small_log_bytes_, replica.SnapshotBytes() / 2);
}

void LogRetention::OnDamagedLog(PartitionId partition) {
  if (const LocalReplica* replica = replicas_->Get(partition))
    Truncate(*replica, replica->flushed());
}

// Returns how many members were given up.
uint64_t LogRetention::ReleaseOverBudget() {
  const std::vector<const LocalReplica*> retaining = CheapestFirst();
  retained_bytes_ = 0;
  for (const LocalReplica* replica : retaining) retained_bytes_ += RetainedBytesOf(*replica);
  const uint64_t budget = context_.ShareOf(budget_, &ShardUsage::retained_log_bytes);
  uint64_t released = 0;
  for (const Pins pins : {Pins::kKeep, Pins::kBreak}) {
    for (const LocalReplica* replica : retaining) {
      while (retained_bytes_ > budget) {
        KVD_CHECK_OP(>=, retained_bytes_, RetainedBytesOf(*replica));
        const uint64_t of_others = retained_bytes_ - RetainedBytesOf(*replica);
        if (!Release(*replica, replica->releasable(), pins)) break;
        retained_bytes_ = of_others + RetainedBytesOf(*replica);
        ++released;
      }
    }
  }
  return released;
}

void LogRetention::Settle() {
  has_work_ = false;
  const uint64_t released = ReleaseOverBudget();
  if (released == 0) return;
  effects_.log.push_back({LogLevel::kWarn,
                          "node",
                          "no room to retain the log, so replicas that lag will need snapshots; "
                          "free disk space, or raise storage.log_retention",
                          {{"replicas", released}}});
}

// The replicas that retain log, by the size of the snapshot that would replace it.
std::vector<const LocalReplica*> LogRetention::CheapestFirst() const {
  std::vector<const LocalReplica*> retaining;
  for (const auto& [partition, replica] : replicas_->all()) {
    if (RetainedBytesOf(replica) > 0) retaining.push_back(&replica);
  }
  std::ranges::stable_sort(retaining, {}, &LocalReplica::SnapshotBytes);
  return retaining;
}

// Gives up on the member that lags most: without its first entry, the log is of no use to it.
bool LogRetention::Release(const LocalReplica& replica, Index limit, Pins pins) {
  const raft::Replica& raft = replica.raft();
  if (pins == Pins::kKeep) limit = std::min(limit, raft.PinnedAfter(context_.now).value_or(limit));
  if (!Truncate(replica, std::min(limit, raft.first()))) return false;
  Truncate(replica, std::min(limit, raft.NeededAfter().value_or(limit)));
  return true;
}

bool LogRetention::Truncate(const LocalReplica& replica, Index through) {
  if (through < replica.raft().first()) return false;
  KVD_CHECK_OP(<=, through, replica.flushed());  // A restart needs the entries behind that.
  replicas_->Truncate(replica.partition(), through);
  effects_.truncations.push_back({GroupOf(replica.partition()), through});
  return true;
}

}  // namespace kvd::node

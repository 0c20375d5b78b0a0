#include "server/node/transactions/finisher.h"

#include <utility>
#include <variant>

#include <chrono>

#include "common/sabotage.h"

namespace kvd::node {
namespace {

// A finished record costs little, and an entry of its own a fifth of a transaction.
constexpr Duration kForgetAfter = std::chrono::seconds(10);

}  // namespace

void Finisher::Pursue(const partition::Record& record) {
  const Attempt& attempt = record.attempt;
  shard_.CheckReigns(attempt.home);
  const auto [at, is_new] = records_.try_emplace(attempt);
  Progress& progress = at->second;
  if (is_new) {
    progress.unfinished = record.votes;
    OnFinished(attempt, attempt.home);
  }
  if (progress.unfinished.empty() || shard_.context.now < progress.again_at) return;
  progress.again_at = shard_.context.now + ShardParts::kBackgroundTimeout;
  for (const partition::Vote& vote : progress.unfinished) {
    shard_.Send({vote.partition, partition::Finish{attempt, vote.index}},
                shard_.BackgroundDeadline(),
                [this, attempt, partition = vote.partition](const ErrandReply& reply) {
                  if (std::holds_alternative<Finished>(reply)) OnFinished(attempt, partition);
                });
  }
  if (IsBroken(Rule::kForgetEarly)) progress.unfinished.clear();
}

void Finisher::OnFinished(const Attempt& attempt, PartitionId partition) {
  const auto found = records_.find(attempt);
  if (found == records_.end()) return;
  std::erase_if(found->second.unfinished,
                [partition](const partition::Vote& vote) { return vote.partition == partition; });
  if (found->second.unfinished.empty()) found->second.again_at = shard_.context.now + kForgetAfter;
}

std::vector<Attempt> Finisher::TakeFinished(PartitionId home) {
  std::vector<Attempt> finished;
  for (auto at = records_.lower_bound({home}); at != records_.end() && at->first.home == home;
       ++at) {
    Progress& progress = at->second;
    if (!progress.unfinished.empty() || std::exchange(progress.is_taken, true)) continue;
    progress.again_at = shard_.context.now + ShardParts::kBackgroundTimeout;
    finished.push_back(at->first);
  }
  return finished;
}

void Finisher::Tick() {
  std::erase_if(records_, [this](const auto& one) {
    const Attempt& attempt = one.first;
    return !shard_.Reigns(attempt.home) ||
           shard_.locks.Of(attempt.home).RecordOf(attempt) == nullptr;
  });
  for (const PartitionId home : shard_.locks.WithRecords()) {
    if (!shard_.Reigns(home)) continue;
    for (const auto& [attempt, record] : shard_.locks.Of(home).list().records) Pursue(*record);
    ForgetOverdue(home);
  }
}

void Finisher::ForgetOverdue(PartitionId home) {
  bool is_due = false;
  for (auto at = records_.lower_bound({home}); at != records_.end() && at->first.home == home;
       ++at) {
    Progress& progress = at->second;
    if (!progress.unfinished.empty() || shard_.context.now < progress.again_at) continue;
    progress.is_taken = false;
    is_due = true;
  }
  if (is_due) (void)shard_.Propose(home, partition::Forget{TakeFinished(home)});
}

}  // namespace kvd::node

#include "server/node/scan/node_confirmer.h"

#include <algorithm>

#include "server/node/core/shard.h"

namespace kvd::node {
namespace {

template <typename T>
void MergeByPartition(std::vector<T>& all, const std::vector<T>& more) {
  const auto middle = all.insert(all.end(), more.begin(), more.end());
  std::ranges::inplace_merge(all, middle, {}, &T::partition);
}

}  // namespace

uint64_t NodeConfirmer::ConfirmAll() {
  const uint32_t shards = std::min(context_.shard.count, context_.topology->partitions());
  for (uint32_t shard = 0; shard < shards; ++shard) Order(shard, {next_number_});
  return std::exchange(next_number_, next_number_ + context_.shard.count);
}

uint64_t NodeConfirmer::Confirm(const std::vector<Commit>& commits) {
  const uint32_t shards = context_.shard.count;
  std::vector<std::vector<Commit>> dealt(shards);
  for (const Commit& commit : commits) dealt[ShardOf(commit.partition, shards)].push_back(commit);
  for (uint32_t shard = 0; shard < shards; ++shard) {
    if (!dealt[shard].empty()) Order(shard, {next_number_, std::move(dealt[shard])});
  }
  return std::exchange(next_number_, next_number_ + shards);
}

void NodeConfirmer::Order(uint32_t shard, ConfirmOrder order) {
  ++pending_[order.number].shards;
  if (shard == context_.shard.index) return own_.OnOrder(order);
  effects_.shard_mail.SendTo(shard, std::move(order));
}

void NodeConfirmer::OnAnswer(Confirmation answer) {
  const auto found = pending_.find(answer.number);
  if (found == pending_.end()) return;  // Another shard has failed.
  Pending& pending = found->second;
  MergeByPartition(answer.here, pending.merged.here);
  MergeByPartition(answer.elsewhere, pending.merged.elsewhere);
  MergeByPartition(answer.times, pending.merged.times);
  pending.merged = std::move(answer);
  if (--pending.shards > 0 && !pending.merged.has_failed) return;
  done_.push_back(std::move(pending.merged));
  pending_.erase(found);
}

std::vector<Confirmation> NodeConfirmer::Settle() {
  own_.Settle();
  for (Confirmation& answer : own_.TakeOwn()) OnAnswer(std::move(answer));
  return std::exchange(done_, {});
}

}  // namespace kvd::node

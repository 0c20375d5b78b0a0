#include "server/node/watch/shared_moments.h"

#include <algorithm>
#include <memory>

#include "server/node/watch/watch_token.h"

namespace kvd::node {
namespace {

Instant FirstTurnOf(const auto& turns) {
  return turns.empty() ? Instant::max() : turns.begin()->first;
}

}  // namespace

MomentPtr SharedMoments::Find(const WatchQuery& query, Duration interval) const {
  const auto found = wanted_.find({query.key, query.is_prefix, interval});
  return found == wanted_.end() ? nullptr : found->second.last;
}

void SharedMoments::Ask(const WatchQuery& query, Duration interval, bool with_snapshot,
                        WatchId watch) {
  const auto [at, is_new] = wanted_.try_emplace({query.key, query.is_prefix, interval});
  Wanted& wanted = at->second;
  wanted.watches.push_back(watch);
  wanted.with_snapshot = wanted.with_snapshot || with_snapshot;
  if (!is_new) return;
  wanted.is_wide = WatchedPartitions(query, shard_.context.topology->key_placement()).size() > 1;
  (wanted.is_wide ? quiet_turns_ : narrow_turns_).emplace(shard_.context.now, at->first);
}

void SharedMoments::OnUsed(const Moment& moment) {
  if (moment.snapshot) shard_.cuts.OnSnapshotRead(moment.snapshot->id());
}

Instant SharedMoments::NextWakeAt() const {
  const Instant wide = std::min(FirstTurnOf(quiet_turns_), FirstTurnOf(busy_turns_));
  return std::min(FirstTurnOf(narrow_turns_), std::max(wide, next_batch_at_));
}

void SharedMoments::Settle(const std::function<bool(WatchId)>& is_open) {
  const Instant now = shard_.context.now;
  while (FirstTurnOf(narrow_turns_) <= now) TakeTurn(narrow_turns_, is_open);
  if (next_batch_at_ <= now) BeginBatch(is_open);
  for (const uint64_t id : std::exchange(*unused_snapshots_, {})) shard_.cuts.Release(id);
}

void SharedMoments::BeginBatch(const std::function<bool(WatchId)>& is_open) {
  const Instant now = shard_.context.now;
  batch_ = {.number = batch_.number + 1, .began = now};
  const auto fill = [&](Turns& turns, size_t partitions) {
    while (FirstTurnOf(turns) <= now && batch_.partitions < partitions) TakeTurn(turns, is_open);
  };
  fill(quiet_turns_, kMaxBatchPartitions / 2);
  fill(busy_turns_, kMaxBatchPartitions);
  fill(quiet_turns_, kMaxBatchPartitions);
  if (batch_.running == 0) return;

  // A hold takes about three round trips, and distant writers must get their pause too.
  next_batch_at_ = now + kBatchWithin + 3 * (1 + kPausePerHoldTime) * shard_.replicas->Slack();
}

void SharedMoments::TakeTurn(Turns& turns, const std::function<bool(WatchId)>& is_open) {
  const auto at = wanted_.find(turns.extract(turns.begin()).value().second);
  std::erase_if(at->second.watches, std::not_fn(is_open));
  if (at->second.watches.empty()) {
    wanted_.erase(at);
  } else {
    Begin(at->first, at->second);
  }
}

void SharedMoments::Begin(const Keys& keys, Wanted& wanted) {
  const Instant now = shard_.context.now;
  const Instant deadline = now + admission_.limits().request_default;
  wanted.last = nullptr;
  wanted.began = now;
  wanted.gives_up_at = wanted.gives_up_at.value_or(deadline);
  const WatchQuery query{keys.key, keys.is_prefix};
  const auto partitions = WatchedPartitions(query, shard_.context.topology->key_placement());
  if (const auto partition = FindUnavailable(shard_.routes, partitions, now)) {
    return OnGathered(keys, {}, shard_.routes.NoMajority(*partition, /*is_write=*/false));
  }
  std::optional<uint64_t> batch;
  if (wanted.is_wide) {
    batch = batch_.number;
    batch_.partitions += partitions.size();
    ++batch_.running;
  }
  const Moment moment{.number = ++last_number_, .as_of = clocks_.Median().value_or(0)};
  auto done = [this, keys, moment, batch](WatchedState::Outcome outcome) {
    if (batch == batch_.number) OnHoldOfBatchEnded();
    OnGathered(keys, moment, std::move(outcome));
  };
  std::unique_ptr<ReadBarrier::Purpose> purpose;
  if (wanted.with_snapshot) {
    purpose = std::make_unique<WatchSnapshotPurpose>(shard_, query.range(), partitions, done);
  } else {
    purpose = std::make_unique<AtomicWatchPurpose>(shard_.locks.NewAge(), query.range(), partitions,
                                                   done);
  }
  barrier_.Start(std::move(purpose), deadline);
}

void SharedMoments::OnHoldOfBatchEnded() {
  if (--batch_.running > 0) return;
  const Instant now = shard_.context.now;
  const Duration pause = std::max(kPausePerPartition * static_cast<int64_t>(batch_.partitions),
                                  kPausePerHoldTime * (now - batch_.began));
  next_batch_at_ = std::min(next_batch_at_, now + pause);
}

void SharedMoments::OnGathered(const Keys& keys, Moment moment, WatchedState::Outcome outcome) {
  Wanted& wanted = wanted_.at(keys);
  const auto* state = std::get_if<WatchedState>(&outcome);
  const Duration spacing = state != nullptr ? std::max(kHoldEvery, keys.interval) : kHoldEvery;
  (wanted.is_wide ? busy_turns_ : narrow_turns_).emplace(wanted.began + spacing, keys);
  if (state == nullptr) {
    if (shard_.context.now < *wanted.gives_up_at) return;
    ended_.push_back({std::exchange(wanted.watches, {}), std::get<Refusal>(std::move(outcome))});
  } else {
    for (const auto& [partition, applied] : state->positions)
      moment.places.push_back({partition, applied.index, applied.time});
    if (state->snapshot) {
      SnapshotToken token{*state->snapshot, ClusterHash(shard_.context.topology->cluster_id)};
      token.ranges.push_back(WatchQuery{keys.key, keys.is_prefix}.range());
      moment.snapshot = std::make_shared<SnapshotLease>(std::move(token), unused_snapshots_);
    }
    wanted.last = std::make_shared<const Moment>(std::move(moment));
    ended_.push_back({std::exchange(wanted.watches, {}), wanted.last});
  }
  wanted.with_snapshot = false;
  wanted.gives_up_at.reset();
}

}  // namespace kvd::node

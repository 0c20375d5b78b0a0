#include "server/node/transactions/finish_delay.h"

#include <algorithm>

namespace kvd::node {

bool FinishDelay::TryDelay(Ticket ticket, PartitionId partition, const partition::Intent& intent) {
  if (is_ending_delays_ || MayBeAwaited(partition, intent) ||
      shard_.locks.Of(partition).intent_bytes() > kMaxIntentBytes) {
    return false;
  }
  if (shard_.router.Queue(ticket)) delayed_.push_back({partition, ticket, shard_.context.now});
  await_next_until_ = shard_.context.now + kAwaitNext;
  return true;
}

// A request that has come since the intent was made may be waiting for it. A caller that sets
// conditions usually reads before it writes again. That read would end the delay before there is
// anything to share, and might have to wait for the intent.
bool FinishDelay::MayBeAwaited(PartitionId partition, const partition::Intent& intent) const {
  return shard_.router.last_other_request() >= shard_.locks.Since(partition, intent.vote) ||
         !shard_.locks.QueueOf(partition).empty() ||
         std::ranges::any_of(intent.items, [this](const KeyWrite& item) {
           return item.has_condition() || is_watched_(item.key);
         });
}

bool FinishDelay::AreAllDue() const {
  return delayed_.size() < kFewest || shard_.context.now >= NextWakeAt() ||
         shard_.router.last_other_request() >= delayed_.front().since;
}

Instant FinishDelay::NextWakeAt() const {
  if (delayed_.empty()) return Instant::max();
  return std::min(await_next_until_, delayed_.front().since + kLongest);
}

void FinishDelay::Settle() {
  std::vector<PartitionId> claimed = shard_.locks.TakeClaimed();
  if (delayed_.empty()) return;
  if (!claimed.empty()) {
    await_next_until_ = Instant::max();
    std::ranges::sort(claimed);
    EndDelays([&](const Delayed& finish) {
      return shard_.context.now >= finish.since + kLongest / 2 ||
             std::ranges::binary_search(claimed, finish.partition);
    });
  }
  if (HasWork()) EndDelays([](const Delayed& /*finish*/) { return true; });
}

// The errands are routed, and not proposed here, because their partitions may have other owners.
void FinishDelay::EndDelays(const std::function<bool(const Delayed&)>& is_due) {
  is_ending_delays_ = true;
  std::erase_if(delayed_, [&](const Delayed& finish) {
    if (!is_due(finish)) return false;
    shard_.router.RouteElsewhere(finish.ticket, shard_.context.now);
    return true;
  });
  is_ending_delays_ = false;
}

}  // namespace kvd::node

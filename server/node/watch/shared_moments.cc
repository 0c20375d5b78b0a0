#include "server/node/watch/shared_moments.h"

#include <memory>

#include "server/node/watch/watch_token.h"

namespace kvd::node {

MomentPtr SharedMoments::Find(const WatchQuery& query) const {
  const auto found = wanted_.find({query.key, query.is_prefix});
  return found == wanted_.end() ? nullptr : found->second.last;
}

void SharedMoments::Ask(const WatchQuery& query, WatchId watch) {
  const auto [at, is_new] = wanted_.try_emplace({query.key, query.is_prefix});
  at->second.watches.push_back(watch);
  if (is_new) turns_.emplace(context_.now, at->first);
}

void SharedMoments::BeginDue(const std::function<bool(WatchId)>& is_open) {
  while (NextWakeAt() <= context_.now) {
    const auto at = wanted_.find(turns_.extract(turns_.begin()).value().second);
    std::erase_if(at->second.watches, std::not_fn(is_open));
    if (at->second.watches.empty()) {
      wanted_.erase(at);
    } else {
      Begin(at->first, at->second);
    }
  }
}

void SharedMoments::Begin(const Keys& keys, Wanted& wanted) {
  const Instant now = context_.now;
  const Instant deadline = now + admission_.limits().request_default;
  wanted.last = nullptr;
  wanted.next_at = now + kHoldEvery;
  wanted.gives_up_at = wanted.gives_up_at.value_or(deadline);
  const WatchQuery query{keys.first, keys.second};
  const auto partitions = WatchedPartitions(query, context_.topology->key_placement());
  if (const auto partition = FindUnavailable(routes_, partitions, now)) {
    return OnGathered(keys, {}, routes_.NoMajority(*partition, /*is_write=*/false));
  }
  held_ += partitions.size();
  const Moment moment{.number = ++last_number_, .as_of = clocks_.Median().value_or(0)};
  auto done = [this, keys, moment, held = partitions.size()](AtomicWatchPurpose::Outcome outcome) {
    held_ -= held;
    OnGathered(keys, moment, std::move(outcome));
  };
  barrier_.Start(
      std::make_unique<AtomicWatchPurpose>(locks_.NewAge(), query.range(), partitions, done),
      deadline);
}

void SharedMoments::OnGathered(const Keys& keys, Moment moment,
                               AtomicWatchPurpose::Outcome outcome) {
  Wanted& wanted = wanted_.at(keys);
  turns_.emplace(wanted.next_at, keys);
  if (auto* refusal = std::get_if<Refusal>(&outcome)) {
    if (context_.now < *wanted.gives_up_at) return;
    ended_.push_back({std::exchange(wanted.watches, {}), std::move(*refusal)});
  } else {
    for (const auto& [partition, applied] : std::get<AtomicWatchPurpose::Positions>(outcome))
      moment.places.push_back({partition, applied.index, applied.time});
    wanted.last = std::make_shared<const Moment>(std::move(moment));
    ended_.push_back({std::exchange(wanted.watches, {}), wanted.last});
  }
  wanted.gives_up_at.reset();
}

}  // namespace kvd::node

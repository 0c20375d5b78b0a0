#include "server/node/optimistic/optimistic_reader.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/node/core/shard.h"

namespace kvd::node {

void OptimisticReader::Execute(Ticket ticket, Request& request) {
  const auto& read = std::get<AtomicRead>(request.operation);
  const bool concerns_locks =
      read.reserves || read.reservation.stamp != 0 || !read.snapshot.empty();
  // The locking read has its request routed again while it waits for a majority.
  const bool has_fallen_back = request.owner == context_.self;
  if (concerns_locks || has_fallen_back) return locking_.Execute(ticket, request);
  request.owner = context_.self;
  BeginTry(ticket, request, 1);
}

void OptimisticReader::OnReplicaRemoved(PartitionId partition) {
  own_.OnReplicaRemoved(partition);
  locking_.OnReplicaRemoved(partition);
}

void OptimisticReader::BeginTry(Ticket ticket, Request& request, uint32_t number) {
  auto lookups = number <= max_tries_ ? PlanLookups(ticket, request) : std::nullopt;
  if (!lookups) return FallBack(ticket, request);
  router_.table().Move(ticket, Stage::kReading, context_.now);
  tries_[ticket] = {number, lookups->size()};
  for (KeyLookup& lookup : *lookups) {
    const uint32_t shard = ShardOf(lookup.items.front().partition, context_.shard.count);
    if (shard == context_.shard.index) {
      own_.Begin(std::move(lookup));
    } else {
      effects_.shard_mail.SendTo(shard, std::move(lookup));
    }
  }
}

// Returns one lookup for each shard that has keys, or nullopt if a key has no replica here.
std::optional<std::vector<KeyLookup>> OptimisticReader::PlanLookups(Ticket ticket,
                                                                    const Request& request) const {
  const auto& read = std::get<AtomicRead>(request.operation);
  const KeyPlacement placement = context_.topology->key_placement();
  const Instant give_up_at = context_.now + (request.deadline - context_.now) / 2;
  std::vector<KeyLookup> lookups(context_.shard.count, {ticket, read.omit_values, give_up_at});
  for (uint32_t i = 0; i < read.keys.size(); ++i) {
    const PartitionId partition = placement.PartitionOf(read.keys[i]);
    const std::optional<Index> bound = bounds_.OfReplica(partition);
    if (!bound) return std::nullopt;
    auto& items = lookups[ShardOf(partition, context_.shard.count)].items;
    if (items.empty()) items.reserve(read.keys.size() / lookups.size());
    const Version cached = i < read.cached.size() ? read.cached[i] : 0;
    items.push_back({i, partition, *bound, read.keys[i], cached});
  }
  std::erase_if(lookups, [](const KeyLookup& lookup) { return lookup.items.empty(); });
  return lookups;
}

void OptimisticReader::Settle() {
  own_.Settle();
  for (KeyLookupResult& result : own_.TakeOwnResults()) OnResult(std::move(result));
}

void OptimisticReader::OnResult(KeyLookupResult result) {
  const Ticket ticket = result.lookup.read;
  Try& current = tries_.at(ticket);
  current.outcome = std::max(current.outcome, result.outcome);
  current.answered.push_back(std::move(result.lookup));
  if (--current.awaited == 0) EndTry(ticket, std::move(tries_.extract(ticket).mapped()));
}

void OptimisticReader::EndTry(Ticket ticket, Try ended) {
  using Outcome = KeyLookupResult::Outcome;
  Request& request = *router_.table().Find(ticket);
  if (request.answered) {
    (void)router_.table().Take(ticket);
    return;
  }
  if (ended.outcome == Outcome::kChanged) return BeginTry(ticket, request, ended.number + 1);
  if (ended.outcome == Outcome::kNeedsOwners) return FallBack(ticket, request);
  const size_t keys = std::get<AtomicRead>(request.operation).keys.size();
  Values values = ValuesOf(std::move(ended.answered), keys);
  if (DataBytesOf(values.values) > kMaxReadBytes) return FallBack(ticket, request);
  ++accepted_;
  router_.Finish(ticket, std::move(values));
}

Values OptimisticReader::ValuesOf(std::vector<KeyLookup> lookups, size_t keys) const {
  Values values;
  values.values.resize(keys);
  values.served.resize(keys);
  for (KeyLookup& lookup : lookups) {
    for (KeyLookup::Item& item : lookup.items) {
      values.values[item.position] = std::move(item.found);
      values.served[item.position] = {item.partition, context_.NameOf(item.owner)};
    }
  }
  return values;
}

void OptimisticReader::FallBack(Ticket ticket, Request& request) {
  ++fallbacks_;
  locking_.Execute(ticket, request);
}

void OptimisticReader::AddTo(Counts& counts) const {
  counts.optimistic_reads = accepted_;
  counts.optimistic_read_fallbacks = fallbacks_;
}

}  // namespace kvd::node

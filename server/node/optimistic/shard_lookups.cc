#include "server/node/optimistic/shard_lookups.h"

#include <algorithm>
#include <iterator>

#include "common/sabotage.h"
#include "server/node/core/shard.h"

namespace kvd::node {
namespace {

// The most jobs that one lookup has in the store. It bounds what is read in vain if the values turn
// out to be too large.
constexpr size_t kMaxJobsOfLookup = 1024;

}  // namespace

void ShardLookups::Begin(KeyLookup lookup) {
  if (!MayServe(lookup) || !FindOwners(lookup)) {
    return Reply(Outcome::kNeedsOwners, std::move(lookup));
  }
  const uint64_t number = next_number_;
  next_number_ += lookup.items.size() * context_.shard.count;
  std::vector<PartitionId> partitions(lookup.items.size());
  std::ranges::transform(lookup.items, partitions.begin(), &KeyLookup::Item::partition);
  confirmer_.ConfirmOnly(number, partitions);
  const Duration timeout = kTimeout + 3 * replicas_->longest_round_trip();
  const Instant until = std::min(lookup.give_up_at, context_.now + timeout);
  first_due_ = std::min(first_due_, until);
  running_.emplace_hint(running_.end(), number, Running{std::move(lookup), context_.now, until});
}

bool ShardLookups::MayServe(const KeyLookup& lookup) const {
  return replicas_ && context_.now >= paused_until_ && context_.now < lookup.give_up_at &&
         stalls_.ReportedCause(context_.now).empty();
}

// Returns false if a key has no sound replica here, or if its owner cannot be asked.
bool ShardLookups::FindOwners(KeyLookup& lookup) const {
  std::vector<NodeId> reachable = {context_.self};
  for (KeyLookup::Item& item : lookup.items) {
    const LocalReplica* replica = replicas_->Get(item.partition);
    if (replica == nullptr || !replica->is_sound()) return false;
    const auto leader = replica->raft().leader();
    if (!leader) return false;
    item.owner = leader->node;
    if (std::ranges::find(reachable, item.owner) != reachable.end()) continue;
    if (!peers_->IsReachable(item.owner)) return false;
    reachable.push_back(item.owner);
  }
  return true;
}

bool ShardLookups::HasWork() const {
  return !own_.empty() || confirmer_.HasWork() || (!running_.empty() && first_due_ <= context_.now);
}

Instant ShardLookups::NextWakeAt() const {
  return std::min(running_.empty() ? Instant::max() : first_due_, confirmer_.NextWakeAt());
}

void ShardLookups::Settle() {
  confirmer_.Settle();
  for (const Confirmation& confirmed : confirmer_.TakeOwn()) OnConfirmed(confirmed);
  if (first_due_ <= context_.now) EndOverdue();
}

void ShardLookups::OnConfirmed(const Confirmation& confirmed) {
  if (confirmed.has_failed) Pause();
  const auto at = running_.find(confirmed.number);
  if (at == running_.end()) return;
  if (confirmed.has_failed || !confirmed.elsewhere.empty()) return End(at, Outcome::kNeedsOwners);
  if (IsBroken(Rule::kLookupNotesOwnBounds)) {
    for (auto& item : at->second.lookup.items)
      item.bound = replicas_->Get(item.partition)->applied();
  }
  ReadOn(at);
}

// A transaction that had committed when the bounds were noted has its intent within the read index.
// If that intent is gone before the store is asked, its write shows as a version or a removal.
void ShardLookups::ReadOn(RunningMap::iterator at) {
  Running& running = at->second;
  std::vector<KeyLookup::Item>& items = running.lookup.items;
  const size_t end = std::min(items.size(), running.answered + kMaxJobsOfLookup);
  if (!locks_.empty() && !IsBroken(Rule::kLookupIgnoresIntents)) {
    for (size_t i = running.asked; i < end; ++i) {
      const partition::Transactions& open = locks_.Of(items[i].partition);
      if (!open.has_locks()) continue;
      if (open.WriterOf(items[i].key) != nullptr) return End(at, Outcome::kChanged);
      items[i].is_locked = open.LockOn(items[i].key) != nullptr;
    }
  }
  for (; running.asked < end; ++running.asked) {
    const KeyLookup::Item& item = items[running.asked];
    effects_.reads.push_back({Ticket{at->first + running.asked * context_.shard.count},
                              item.partition, item.key, running.lookup.omit_values, running.until,
                              item.cached});
  }
}

void ShardLookups::OnRead(Ticket job, StatusOr<std::optional<storage::StoredValue>> value) {
  const auto later = running_.upper_bound(job.value);
  if (later == running_.begin()) return;
  const auto at = std::prev(later);
  Running& running = at->second;
  const uint64_t position = (job.value - at->first) / context_.shard.count;
  if (position >= running.asked) return;  // The job belongs to a later lookup that has ended.
  KeyLookup::Item& item = running.lookup.items[position];
  if (!value.ok()) {
    damage_.Note(item.partition, value.status());
    return running.until <= context_.now ? EndOverdue() : End(at, Outcome::kNeedsOwners);
  }
  if (value->has_value()) running.bytes += (*value)->value.size();
  if (running.bytes > kMaxReadBytes) return End(at, Outcome::kNeedsOwners);
  const Outcome outcome = Judge(item, *std::move(value));
  if (outcome != Outcome::kUnchanged || ++running.answered == running.lookup.items.size()) {
    return End(at, outcome);
  }
  if (running.asked < running.lookup.items.size()) ReadOn(at);
}

// Makes the tests of ReadBound, and stores a value that passes them in `item`.
ShardLookups::Outcome ShardLookups::Judge(KeyLookup::Item& item,
                                          std::optional<storage::StoredValue> stored) const {
  const partition::ReadBound bound = bounds_.At(item.partition, item.bound);
  const auto may_be_removed = [&] {
    return bound.MayHaveRemoved(item.key) && !IsBroken(Rule::kLookupIgnoresRemovals);
  };
  if (!stored) return may_be_removed() ? Outcome::kChanged : Outcome::kUnchanged;
  const UnixMillis end = stored->expires_at;
  const UnixMillis time = end != 0 ? expiry_.TimeOf(item.partition) : 0;
  if (!bound.IsUnchanged(stored->version, end, time)) {
    const bool is_put = stored->version > item.bound;
    if (!IsBroken(is_put ? Rule::kLookupIgnoresVersions : Rule::kLookupIgnoresExpiry)) {
      return Outcome::kChanged;
    }
  }
  if (storage::HasExpired(end, time)) {
    return item.is_locked || may_be_removed() ? Outcome::kChanged : Outcome::kUnchanged;
  }
  // If the clocks have passed the expiry time but the log has not, the owner must append an entry.
  const UnixMillis now = end != 0 ? expiry_.NowForReads(item.partition) : 0;
  if (storage::HasExpired(end, now)) return Outcome::kNeedsOwners;
  item.found = FoundOf(*std::move(stored), end - now);
  return Outcome::kUnchanged;
}

// A new replica of the partition might not have applied the read index.
void ShardLookups::OnReplicaRemoved(PartitionId partition) {
  for (auto at = running_.begin(); at != running_.end();) {
    const auto current = at++;
    const auto& items = current->second.lookup.items;
    if (std::ranges::count(items, partition, &KeyLookup::Item::partition) > 0) {
      End(current, Outcome::kNeedsOwners);
    }
  }
}

void ShardLookups::EndOverdue() {
  first_due_ = Instant::max();
  for (auto at = running_.begin(); at != running_.end();) {
    const auto current = at++;
    const Running& running = current->second;
    if (running.until > context_.now) {
      first_due_ = std::min(first_due_, running.until);
      continue;
    }
    // A read that gives up early, because its own timeout is short, says nothing about this node.
    if (running.until < running.lookup.give_up_at) Pause();
    End(current, Outcome::kNeedsOwners);
  }
}

void ShardLookups::Pause() {
  paused_until_ = context_.now + kPause + 10 * replicas_->longest_round_trip();
}

void ShardLookups::End(RunningMap::iterator at, Outcome outcome) {
  Running ended = std::move(running_.extract(at).mapped());
  if (outcome == Outcome::kUnchanged) expiry_.OnServed(ended.began);
  Reply(outcome, std::move(ended.lookup));
}

void ShardLookups::Reply(Outcome outcome, KeyLookup lookup) {
  const uint32_t shard = ShardOfNumber(lookup.read.value, context_.shard.count);
  KeyLookupResult result{outcome, std::move(lookup)};
  if (shard == context_.shard.index) return own_.push_back(std::move(result));
  effects_.shard_mail.SendTo(shard, std::move(result));
}

}  // namespace kvd::node

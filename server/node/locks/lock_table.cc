#include "server/node/locks/lock_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/check.h"
#include "server/node/core/shard.h"
#include "server/partition/rules.h"

namespace kvd::node {
namespace {

// Claims that others have to heed. Readers are kept apart, because they never meet one another.
class Claims {
 public:
  void Add(const Claim& claim) { (claim.only_reads() ? readers_ : writers_).push_back(&claim); }

  [[nodiscard]] bool ConflictWith(const Claim& claim) const {
    const auto conflicts = [&](const Claim* other) { return claim.ConflictsWith(*other); };
    return std::ranges::any_of(writers_, conflicts) ||
           (!claim.only_reads() && std::ranges::any_of(readers_, conflicts));
  }

 private:
  std::vector<const Claim*> readers_;
  std::vector<const Claim*> writers_;
};

}  // namespace

void LockTable::OnApplied(PartitionId partition, const partition::SharedTransactions& open) {
  if (!open && !partitions_.contains(partition)) return;
  Partition& known = partitions_[partition];
  changed_.insert(partition);
  if (!open) return;
  is_used_ = true;
  known.open.Follow(*open);
  std::erase_if(known.inquiries,
                [&](const auto& one) { return !open->intents.contains(one.first); });
  for (const auto& [vote, intent] : open->intents) {
    known.inquiries.try_emplace(vote, Inquiry{context_.now, NextQuestion()});
    last_stamp_ = std::max(last_stamp_, intent->age.stamp);
  }
  KVD_CHECK_OP(==, known.inquiries.size(), known.open.list().intents.size());
}

void LockTable::OnReplaced(PartitionId partition, const partition::SharedTransactions& open) {
  KVD_CHECK_OP(==, QueueOf(partition).size(), 0U);
  partitions_.erase(partition);
  OnApplied(partition, open);
}

const partition::Transactions& LockTable::Of(PartitionId partition) const {
  static const partition::Transactions kNone;
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? kNone : found->second.open;
}

const LockTable::Queue& LockTable::QueueOf(PartitionId partition) const {
  static const Queue kNone;
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? kNone : found->second.queue;
}

std::vector<PartitionId> LockTable::WithRecords() const {
  std::vector<PartitionId> homes;
  for (const auto& [id, partition] : partitions_) {
    if (!partition.open.list().records.empty()) homes.push_back(id);
  }
  return homes;
}

Age LockTable::NewAge() {
  const uint64_t microseconds = clocks_.Of(context_.self).value_or(0) * 1000;
  last_stamp_ = std::max(last_stamp_ + 1, microseconds);
  return {last_stamp_, context_.self.value * kMaxShards + context_.shard.index};
}

bool LockTable::IsInTheWay(PartitionId partition, std::span<const KeyWrite> writes) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return false;
  bool is_locked = false;
  for (const KeyWrite& write : writes) {
    found->second.open.ForEachInTheWay(write.key, write.writes(),
                                       [&](const partition::Intent&) { is_locked = true; });
  }
  if (is_locked || found->second.queue.empty()) return is_locked;
  // A write that comes behind a proposed Prepare would be blocked by its intent.
  const Claim claim = Claim::Of(Claim::Kind::kWrite, writes);
  return std::ranges::any_of(found->second.queue,
                             [&](const auto& other) { return claim.ConflictsWith(other.second); });
}

void LockTable::Enqueue(PartitionId partition, Ticket ticket, Claim claim) {
  KVD_CHECK(replicas_->Owns(partition),
            fmt::format("only the owner queues for partition {}", partition.value));
  KVD_CHECK(claim.state == Claim::State::kWaiting, "a claim begins by waiting");
  Request* request = requests_.Find(ticket);
  KVD_CHECK(request != nullptr, fmt::format("claim {} has a request", ticket.value));
  Age& age = request->age;
  if (age.stamp == 0) age = NewAge();
  last_stamp_ = std::max(last_stamp_, age.stamp);
  partitions_[partition].queue.insert_or_assign({age, ticket}, std::move(claim));
  changed_.insert(partition);
}

Claim* LockTable::Find(PartitionId partition, const Place& place) {
  const auto known = partitions_.find(partition);
  if (known == partitions_.end()) return nullptr;
  const auto found = known->second.queue.find(place);
  return found == known->second.queue.end() ? nullptr : &found->second;
}

void LockTable::Remove(PartitionId partition, const Place& place) {
  const auto known = partitions_.find(partition);
  if (known != partitions_.end() && known->second.queue.erase(place) > 0)
    changed_.insert(partition);
}

std::vector<Ticket> LockTable::Clear(PartitionId partition) {
  std::vector<Ticket> queued;
  const auto known = partitions_.find(partition);
  if (known == partitions_.end()) return queued;
  for (const auto& [place, claim] : std::exchange(known->second.queue, {})) {
    const Request* request = requests_.Find(place.second);
    if (request != nullptr && request->stage == Stage::kQueued) queued.push_back(place.second);
  }
  changed_.insert(partition);
  return queued;
}

std::vector<std::pair<PartitionId, LockTable::Place>> LockTable::WaitingParts() const {
  std::vector<std::pair<PartitionId, Place>> waiting;
  for (const auto& [id, partition] : partitions_) {
    for (const auto& [place, claim] : partition.queue) {
      const bool is_part = claim.kind == Claim::Kind::kPrepare || claim.kind == Claim::Kind::kHold;
      if (is_part && claim.state == Claim::State::kWaiting) waiting.emplace_back(id, place);
    }
  }
  return waiting;
}

Duration LockTable::lapse() const {
  return std::chrono::milliseconds(300) + 2 * replicas_->Slack();
}

Instant LockTable::NextQuestion() const {
  const Duration round_trip = replicas_ ? replicas_->longest_round_trip() : Duration::zero();
  return context_.now + kAskAfter + 2 * round_trip;
}

void LockTable::Tick() {
  for (auto& [id, partition] : partitions_) {
    if (!partition.queue.empty()) changed_.insert(id);
    if (partition.inquiries.empty() || !replicas_->Owns(id)) continue;
    for (auto& [vote, inquiry] : partition.inquiries) {
      if (inquiry.ask_at <= context_.now)
        AskAbout(id, *partition.open.list().intents.at(vote), inquiry);
    }
  }
}

void LockTable::AskAbout(PartitionId id, const partition::Intent& intent, Inquiry& inquiry) {
  questions_.push_back({.attempt = intent.attempt, .from = id, .yield = inquiry.must_yield});
  inquiry.ask_at = NextQuestion();
}

std::vector<LockTable::Turn> LockTable::TakeTurns() {
  std::vector<Turn> turns;
  for (const PartitionId id : std::exchange(changed_, {})) {
    const auto known = partitions_.find(id);
    if (known == partitions_.end()) continue;
    Partition& partition = known->second;
    if (!partition.queue.empty() && replicas_->Owns(id)) Review(id, partition, turns);
    if (partition.queue.empty() && partition.open.counts() == storage::TransactionCounts{}) {
      partitions_.erase(known);
    }
  }
  return turns;
}

// A write that gets its turn keeps nobody waiting, because the log keeps it ahead. Otherwise a key
// that was once locked would take only one write per commit for as long as it is busy.
void LockTable::Review(PartitionId id, Partition& partition, std::vector<Turn>& turns) {
  Claims ahead;    // What a conflicting claim has to wait for.
  Claims writing;  // What breaks a conflicting hold.
  std::vector<Place> lapsed;
  for (const auto& [place, claim] : partition.queue) {
    if (claim.state == Claim::State::kProposed) ahead.Add(claim);
  }
  for (auto at = partition.queue.begin(); at != partition.queue.end();) {
    auto& [place, claim] = *at;
    const bool is_overtaken = claim.only_reads() && writing.ConflictWith(claim);
    if (IsOver(place, claim) || (is_overtaken && claim.state == Claim::State::kGranted)) {
      at = partition.queue.erase(at);
      continue;
    }
    ++at;
    if (claim.state == Claim::State::kProposed) continue;
    if (claim.state == Claim::State::kGranted) {
      claim.until <= context_.now ? lapsed.push_back(place) : ahead.Add(claim);
      continue;
    }
    if (MeetsIntent(id, partition, place, claim) || is_overtaken || ahead.ConflictWith(claim)) {
      claim.state = Claim::State::kWaiting;
    } else if (!claim.only_reads()) {
      KVD_CHECK(claim.state == Claim::State::kWaiting, "a writer has one turn for each claim");
      claim.state = Claim::State::kProposed;
      writing.Add(claim);
      turns.push_back({claim.kind, place.second});
      if (claim.kind == Claim::Kind::kWrite) continue;
    } else if (Grant(id, claim)) {
      turns.push_back({claim.kind, place.second});
    }
    ahead.Add(claim);
  }
  for (const Place& place : lapsed) {
    if (writing.ConflictWith(partition.queue.at(place))) partition.queue.erase(place);
  }
}

bool LockTable::IsOver(const Place& place, const Claim& claim) const {
  if (claim.state == Claim::State::kGranted) {
    return std::max(claim.until, claim.kept_until) <= context_.now;
  }
  return claim.state != Claim::State::kProposed && requests_.Find(place.second) == nullptr;
}

// Also asks the transactions in the claim's way to yield, if they are younger.
bool LockTable::MeetsIntent(PartitionId id, Partition& partition, const Place& place,
                            const Claim& claim) {
  bool meets = false;
  const auto meet = [&](const partition::Intent& intent) {
    if (claim.kind == Claim::Kind::kPrepare && claim.attempt == intent.attempt) return;
    meets = true;
    requests_.Find(place.second)->awaited_home = intent.attempt.home;
    if (claim.kind == Claim::Kind::kWrite &&
        partition::IsBroken(partition::TransactionRule::kBatchAsksNobody)) {
      return;
    }
    Inquiry& inquiry = partition.inquiries.at(intent.vote);
    if (place.first < intent.age && !std::exchange(inquiry.must_yield, true)) {
      AskAbout(id, intent, inquiry);
    }
  };
  const partition::Transactions& open = partition.open;
  for (const auto& [key, writes] : claim.keys) open.ForEachInTheWay(key, writes, meet);
  if (claim.kind == Claim::Kind::kScan) {
    open.ForEachWriterIn(claim.range, [&](std::string_view, const auto& intent) { meet(intent); });
  }
  const auto named = open.list().intents.find(claim.blocked_by);
  if (named != open.list().intents.end()) meet(*named->second);
  return meets;
}

// Writes are not tracked once they are proposed, so a reader waits for all earlier entries.
bool LockTable::Grant(PartitionId id, Claim& claim) const {
  KVD_CHECK(claim.only_reads() && claim.state != Claim::State::kGranted,
            "a reader is granted once");
  const LocalReplica& replica = *replicas_->Get(id);
  if (claim.state == Claim::State::kWaiting) claim.barrier = replica.raft().last();
  claim.state = Claim::State::kDraining;
  if (replica.applied() < claim.barrier) return false;
  claim.state = Claim::State::kGranted;
  if (claim.kind == Claim::Kind::kScan) claim.until = context_.now + lapse();
  return true;
}

LockLoad LockTable::Load() const {
  LockLoad load{.is_used = is_used_};
  for (const auto& [id, partition] : partitions_) {
    if (!replicas_->Owns(id)) continue;
    for (const auto& [place, claim] : partition.queue) {
      if (claim.state == Claim::State::kWaiting) ++load.waiters;
    }
    for (const auto& [vote, inquiry] : partition.inquiries) {
      const PartitionId home = partition.open.list().intents.at(vote)->attempt.home;
      load.Add(
          {.intents = 1, .oldest = context_.now - inquiry.since, .partition = id, .home = home});
    }
  }
  return load;
}

}  // namespace kvd::node

#include "server/node/locks/lock_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/check.h"
#include "common/reserved_keys.h"
#include "common/sabotage.h"
#include "server/node/core/shard.h"

namespace kvd::node {
namespace {

// How far the stamp of an age may be ahead of the cluster's time, in microseconds.
constexpr uint64_t kLongestLead = 60'000'000;

// Claims that others have to heed. Readers are kept apart, because they never meet one another.
class Claims {
 public:
  using Entry = LockTable::Queue::value_type;

  void Add(const Entry& entry) {
    const Claim& claim = entry.second;
    if (claim.reserves()) return AddForWriters(entry);
    (claim.only_reads() ? readers_ : writers_).push_back(&entry);
  }

  // Readers pass a reservation, and also a writer that waits for one.
  void AddForWriters(const Entry& entry) {
    reservations_.push_back(&entry);
    if (entry.second.is_firm) firm_.push_back(&entry);
  }

  [[nodiscard]] bool ConflictWith(const Claim& claim, const Age& except = {}) const {
    const auto conflicts = [&](const Entry* other) {
      return other->first.first != except && claim.ConflictsWith(other->second);
    };
    return std::ranges::any_of(writers_, conflicts) ||
           (claim.proposes() && std::ranges::any_of(readers_, conflicts));
  }

  [[nodiscard]] bool Reserve(const Entry& entry) const {
    return std::ranges::any_of(reservations_,
                               [&](const Entry* other) { return KeepsWaiting(*other, entry); });
  }
  [[nodiscard]] bool ReserveFirmly(const Entry& entry) const {
    return std::ranges::any_of(firm_,
                               [&](const Entry* other) { return KeepsWaiting(*other, entry); });
  }

 private:
  // Nobody waits for a reservation of the same age.
  static bool KeepsWaiting(const Entry& reservation, const Entry& entry) {
    const auto& [place, claim] = entry;
    return !claim.only_reads() && !claim.is_draft && reservation.first.first != place.first &&
           claim.ConflictsWith(reservation.second);
  }

  std::vector<const Entry*> readers_;
  std::vector<const Entry*> writers_;
  std::vector<const Entry*> reservations_;
  std::vector<const Entry*> firm_;  // Some of `reservations_`.
};

// Breaks the holds, scans and reservations that writers have just passed.
void BreakPassed(LockTable::Queue& queue, const Claims& writing) {
  for (auto at = queue.begin(); at != queue.end();) {
    Claim& claim = at->second;
    const bool is_passed =
        !claim.proposes() && claim.state != Claim::State::kWaiting && writing.ConflictWith(claim);
    claim.is_broken = claim.is_broken || is_passed;
    at = is_passed && !claim.reserves() ? queue.erase(at) : std::next(at);
  }
}

bool IsGrantedReservation(const Claim& claim) {
  return claim.reserves() && claim.state == Claim::State::kGranted;
}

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
    Witness(intent->age);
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
  for (const PartitionId id : partitions_.SortedKeys()) {
    const Partition& partition = partitions_.at(id);
    if (!partition.open.list().records.empty()) homes.push_back(id);
  }
  return homes;
}

// A node that has just started knows only its own clock. If that was far ahead, the stamps go back
// to the cluster's time. Otherwise this node's requests would be the youngest for hours, and
// starve.
Age LockTable::NewAge() {
  const uint64_t microseconds = clocks_.Median().value_or(0) * 1000;
  if (microseconds != 0 && last_stamp_ > microseconds + 2 * kLongestLead) last_stamp_ = 0;
  last_stamp_ = std::max(last_stamp_ + 1, microseconds);
  return {last_stamp_, context_.self.value * kMaxShards + context_.shard.index};
}

void LockTable::GiveAge(Request& request) {
  if (request.age.stamp != 0) return;
  const auto* command = std::get_if<Command>(&request.operation);
  request.age =
      command != nullptr && command->reservation.stamp != 0 ? command->reservation : NewAge();
}

// Ages pass through clients, so an absurd one must not move all later ones.
void LockTable::Witness(const Age& age) {
  if (age.stamp > last_stamp_ && age.stamp <= clocks_.Median().value_or(0) * 1000 + kLongestLead) {
    last_stamp_ = age.stamp;
  }
}

bool LockTable::IsInTheWay(PartitionId partition, std::span<const KeyWrite> writes,
                           const Age& reservation) const {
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
  return std::ranges::any_of(found->second.queue, [&](const auto& entry) {
    const auto& [place, other] = entry;
    const bool is_own = place.first == reservation && other.reserves();
    const bool is_behind = place.first > reservation && other.state == Claim::State::kWaiting;
    return (reservation.stamp == 0 || !(is_own || is_behind)) && claim.ConflictsWith(other);
  });
}

void LockTable::Enqueue(PartitionId partition, Ticket ticket, Claim claim) {
  KVD_CHECK(replicas_->Owns(partition),
            fmt::format("only the owner queues for partition {}", partition.value));
  KVD_CHECK(claim.state == Claim::State::kWaiting, "a claim begins by waiting");
  Request* request = requests_.Find(ticket);
  KVD_CHECK(request != nullptr, fmt::format("claim {} has a request", ticket.value));
  GiveAge(*request);
  Witness(request->age);
  claim.since = context_.now;
  if (!claim.only_reads()) {
    claim.overdue_at = context_.now + std::min(kLongestReservation * lapse(),
                                               (request->deadline - context_.now) * 3 / 4);
  }
  partitions_[partition].queue.insert_or_assign({request->age, ticket}, std::move(claim));
  changed_.insert(partition);
  claimed_.push_back(partition);
}

void LockTable::OnFinishProposed(PartitionId partition, Index vote) {
  Partition& known = partitions_.at(partition);
  known.inquiries.at(vote).is_finish_proposed = true;
  if (!known.queue.empty()) changed_.insert(partition);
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

void LockTable::Renew(Claim& claim) const {
  claim.until = context_.now + lapse();
  if (!claim.reserves()) return;
  // Before ranges are checked, they are scanned and all keys are prepared, in further round trips.
  if (!claim.ranges.empty()) claim.until += 6 * replicas_->Slack();
  // A node that prepares a large write may be too busy to renew within one lapse.
  const Duration longest = kLongestReservation * lapse();
  claim.until =
      claim.is_firm ? context_.now + longest : std::min(claim.until, claim.since + longest);
  claim.kept_until = claim.until + lapse();  // Or its age could begin anew before the next is done.
  if (IsBroken(Rule::kReservationNeverLapses)) claim.until = Instant::max();
}

void LockTable::BreakReservation(PartitionId partition, const Age& age) {
  const auto known = partitions_.find(partition);
  if (known == partitions_.end()) return;
  Queue& queue = known->second.queue;
  for (auto at = queue.lower_bound({age, Ticket{}}); at != queue.end() && at->first.first == age;
       ++at) {
    at->second.is_broken = at->second.reserves();
  }
}

void LockTable::EndReservation(PartitionId partition, const Age& age) {
  const auto known = partitions_.find(partition);
  if (known == partitions_.end()) return;
  Queue& queue = known->second.queue;
  for (auto at = queue.lower_bound({age, Ticket{}}); at != queue.end() && at->first.first == age;) {
    at = IsGrantedReservation(at->second) ? queue.erase(at) : std::next(at);
    changed_.insert(partition);
  }
}

bool LockTable::IsContended(PartitionId partition, const Place& place) const {
  const Queue& queue = QueueOf(partition);
  const Claim& claim = queue.at(place);
  return claim.has_waited || std::ranges::any_of(queue, [&](const auto& other) {
           return other.first.first > place.first && claim.ConflictsWith(other.second);
         });
}

std::vector<Ticket> LockTable::Clear(PartitionId partition) {
  std::vector<Ticket> queued;
  const auto known = partitions_.find(partition);
  if (known == partitions_.end()) return queued;
  // The next owner may overwrite the entries that this one has proposed.
  for (auto& [vote, inquiry] : known->second.inquiries) inquiry.is_finish_proposed = false;
  for (const auto& [place, claim] : std::exchange(known->second.queue, {})) {
    const Request* request = requests_.Find(place.second);
    if (request != nullptr && request->stage == Stage::kQueued) queued.push_back(place.second);
  }
  changed_.insert(partition);
  return queued;
}

std::vector<std::pair<PartitionId, LockTable::Place>> LockTable::WaitingParts() const {
  std::vector<std::pair<PartitionId, Place>> waiting;
  for (const PartitionId id : partitions_.SortedKeys()) {
    const Partition& partition = partitions_.at(id);
    for (const auto& [place, claim] : partition.queue) {
      const bool is_part = claim.attempt != Attempt() ||
                           (claim.kind != Claim::Kind::kWrite && claim.kind != Claim::Kind::kScan);
      if (is_part && claim.state == Claim::State::kWaiting) waiting.emplace_back(id, place);
    }
  }
  return waiting;
}

std::vector<std::pair<PartitionId, LockTable::Place>> LockTable::Latecomers() const {
  std::vector<std::pair<PartitionId, Place>> late;
  for (const PartitionId id : partitions_.SortedKeys()) {
    const Partition& partition = partitions_.at(id);
    if (partition.queue.empty()) continue;
    const Duration turn = partition.pace.turn();
    WaitingChains prepares;  // Writers count only these, because they pass reservations.
    WaitingChains all;
    for (const auto& [place, claim] : partition.queue) {
      const Request* request = requests_.Find(place.second);
      if (request == nullptr || claim.state != Claim::State::kWaiting || claim.only_reads())
        continue;
      const int64_t ahead = (claim.proposes() ? prepares : all).AheadOf(claim);
      const Instant limit =
          claim.reserves() ? claim.since + kLongestWaitToReserve * lapse() : Instant::max();
      const Duration needed = ahead == 0 ? Duration::zero() : (ahead + 1) * turn;
      const bool is_shut_out = claim.is_behind_firm && claim.overdue_at <= context_.now;
      if (is_shut_out || context_.now + needed > std::min(request->deadline, limit)) {
        late.emplace_back(id, place);
      } else if (claim.kind != Claim::Kind::kWrite) {
        all.Append(claim);
        if (claim.proposes()) prepares.Append(claim);
      }
    }
  }
  return late;
}

Duration LockTable::lapse() const {
  return std::chrono::milliseconds(300) + 2 * replicas_->Slack();
}

Instant LockTable::NextQuestion() const {
  const Duration round_trip = replicas_ ? replicas_->longest_round_trip() : Duration::zero();
  return context_.now + kAskAfter + 2 * round_trip;
}

void LockTable::Tick() {
  for (const PartitionId id : partitions_.SortedKeys()) {
    Partition& partition = partitions_.at(id);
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
  std::erase_if(partition.queue, [this](const auto& one) { return IsOver(one.first, one.second); });
  for (const auto& entry : partition.queue) {
    if (entry.second.state == Claim::State::kProposed) ahead.Add(entry);
  }
  for (auto& entry : partition.queue) {
    auto& [place, claim] = entry;
    if (claim.state == Claim::State::kProposed) continue;
    const bool is_overtaken = !claim.proposes() && writing.ConflictWith(claim);
    if (claim.state == Claim::State::kGranted) {
      if (claim.reserves() && ahead.Reserve(entry)) claim.is_broken = true;
      if (context_.now < claim.until && (claim.reserves() || !is_overtaken)) ahead.Add(entry);
      continue;
    }
    const bool is_overdue = claim.proposes() && claim.overdue_at <= context_.now;
    claim.is_behind_firm = ahead.ReserveFirmly(entry);
    const bool is_reserved = claim.is_behind_firm || (!is_overdue && ahead.Reserve(entry));
    // A late Prepare of an earlier attempt may wait for the very intent whose ranges are checked.
    const Age own = claim.kind == Claim::Kind::kRangeHold ? place.first : Age();
    const bool is_behind = is_overtaken || is_reserved || ahead.ConflictWith(claim, own);
    claim.has_waited = claim.has_waited || is_behind;
    if (MeetsIntent(id, partition, place, claim) || is_behind) {
      claim.state = Claim::State::kWaiting;
    } else if (claim.proposes()) {
      KVD_CHECK(claim.state == Claim::State::kWaiting, "a writer has one turn for each claim");
      claim.state = Claim::State::kProposed;
      partition.pace.OnTurn(claim, context_.now);
      writing.Add(entry);
      turns.push_back({claim.kind, place.second});
      if (claim.kind == Claim::Kind::kWrite) continue;
    } else if (Grant(id, partition, place.first, claim)) {
      turns.push_back({claim.kind, place.second});
    }
    is_reserved ? ahead.AddForWriters(entry) : ahead.Add(entry);
  }
  BreakPassed(partition.queue, writing);
}

bool LockTable::IsOver(const Place& place, const Claim& claim) const {
  if (claim.state == Claim::State::kGranted) {
    return claim.until <= context_.now && (claim.is_broken || claim.kept_until <= context_.now);
  }
  return claim.state != Claim::State::kProposed && requests_.Find(place.second) == nullptr;
}

// Also asks the transactions in the claim's way to yield, if they are younger.
bool LockTable::MeetsIntent(PartitionId id, Partition& partition, const Place& place,
                            const Claim& claim) {
  bool meets = false;
  const auto meet = [&](const partition::Intent& intent) {
    if (claim.attempt == intent.attempt) return;
    Inquiry& inquiry = partition.inquiries.at(intent.vote);
    // A Prepare loses its place if the Finish has filled the log. The next attempt of a transaction
    // that has yielded would then get ahead of it, again and again.
    const bool is_passed = claim.kind == Claim::Kind::kPrepare && inquiry.is_finish_proposed &&
                           !inquiry.must_yield && claim.blocked_by != intent.vote;
    if (is_passed) return;
    meets = true;
    requests_.Find(place.second)->awaited_home = intent.attempt.home;
    if (claim.kind == Claim::Kind::kWrite && IsBroken(Rule::kBatchAsksNobody)) {
      return;
    }
    // Only an overdue writer gets ahead of a reservation that has waited so long.
    if (claim.reserves() && claim.since + lapse() < context_.now) return;
    if (place.first < intent.age && !std::exchange(inquiry.must_yield, true)) {
      AskAbout(id, intent, inquiry);
    }
  };
  const partition::Transactions& open = partition.open;
  for (const auto& [key, writes] : claim.keys) open.ForEachInTheWay(key, writes, meet);
  const bool holds_ranges = claim.kind == Claim::Kind::kRangeHold;
  if (holds_ranges && IsBroken(Rule::kHoldIgnoresIntents)) return false;
  const auto meet_key = [&](std::string_view key, const partition::Intent& intent) {
    if (!holds_ranges || !IsMessageKey(key)) meet(intent);
  };
  for (const KeyRange& range : claim.ranges) {
    open.ForEachWriterIn(range, meet_key, /*or_expiring=*/holds_ranges);
  }
  const auto named = open.list().intents.find(claim.blocked_by);
  if (named != open.list().intents.end()) meet(*named->second);
  return meets;
}

// Writes are not tracked once they are proposed, so a reader waits for all earlier entries.
bool LockTable::Grant(PartitionId id, Partition& partition, const Age& age, Claim& claim) {
  KVD_CHECK(!claim.proposes() && claim.state != Claim::State::kGranted, "a reader is granted once");
  const LocalReplica& replica = *replicas_->Get(id);
  if (claim.state == Claim::State::kWaiting) claim.barrier = replica.raft().last();
  claim.state = Claim::State::kDraining;
  if (claim.kind == Claim::Kind::kRangeHold && IsBroken(Rule::kHoldSkipsDrain)) {
    claim.barrier = 0;
  }
  if (replica.applied() < claim.barrier) return false;
  claim.state = Claim::State::kGranted;
  if (claim.kind == Claim::Kind::kScan) Renew(claim);
  if (!claim.reserves()) return true;
  partition.pace.OnTurn(claim, context_.now);
  claim.since = context_.now;
  const Queue& queue = partition.queue;
  for (auto at = queue.lower_bound({age, Ticket{}}); at != queue.end() && at->first.first == age;
       ++at) {
    if (IsGrantedReservation(at->second)) claim.since = std::min(claim.since, at->second.since);
  }
  return true;
}

LockLoad LockTable::Load() const {
  LockLoad load{.is_used = is_used_};
  for (const PartitionId id : partitions_.SortedKeys()) {
    const Partition& partition = partitions_.at(id);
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

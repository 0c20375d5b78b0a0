#include "server/node/barrier/holds.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "common/check.h"
#include "common/sabotage.h"

namespace kvd::node {
namespace {

// Of all holds together. Bounds what is read in vain, if values turn out to be too large.
constexpr size_t kReadsAtATime = 32;

const Errand& ErrandOf(const Request& request) {
  return std::get<Errand>(request.operation);
}

const Hold& HoldOf(const Request& request) {
  return std::get<Hold>(ErrandOf(request).step);
}

bool IsIntact(const Claim& claim) {
  return !claim.is_broken || IsBroken(Rule::kReservationNeverBreaks);
}

}  // namespace

void Holds::OnHold(Ticket ticket, Request& request) {
  shard_.CheckReigns(request.partition);
  request.age = HoldOf(request).age;
  Enqueue(ticket, /*blocked_by=*/0);
}

void Holds::Enqueue(Ticket ticket, Index blocked_by) {
  if (!shard_.router.Queue(ticket)) return;
  const Errand& errand = ErrandOf(shard_.RequestOf(ticket));
  const Hold& hold = std::get<Hold>(errand.step);
  Claim claim = Claim::Of(hold.reserves ? Claim::Kind::kReservation : Claim::Kind::kHold,
                          errand.items.writes);
  claim.blocked_by = blocked_by;
  claim.is_firm = hold.reserves && hold.is_firm;
  shard_.locks.Enqueue(errand.partition, ticket, std::move(claim));
}

void Holds::OnTurn(Ticket ticket) {
  const Errand& errand = ErrandOf(shard_.RequestOf(ticket));
  shard_.router.table().Move(ticket, Stage::kReading, shard_.context.now);
  KVD_CHECK(!reading_.contains(ticket), "a hold has one turn at a time");
  Reading& reading = reading_[ticket];
  reading.grant = {shard_.TermOf(errand.partition), ticket.value};
  reading.found.owner = shard_.context.self;
  reading.found.values.resize(errand.items.writes.size());
  unread_.push_back(ticket);
  ReadOn();
}

void Holds::ReadOn() {
  while (!unread_.empty() && reads_.size() < kReadsAtATime) {
    const Ticket ticket = unread_.front();
    Reading& reading = reading_.at(ticket);
    const Request& request = shard_.RequestOf(ticket);
    const std::vector<KeyWrite>& keys = ErrandOf(request).items.writes;
    const bool is_held = shard_.locks.Find(request.partition, {request.age, ticket}) != nullptr;
    const bool goes_on = is_held && reading.status.ok() && reading.found.bytes <= kMaxReadBytes;
    if (goes_on) {
      const Ticket read{std::exchange(next_read_, next_read_ + shard_.context.shard.count)};
      shard_.effects.reads.push_back({read, request.partition, keys[reading.asked].key,
                                      HoldOf(request).omit_values, request.deadline,
                                      keys[reading.asked].if_version.value_or(0)});
      reads_.emplace(read, std::pair(ticket, reading.asked++));
      ++reading.in_flight;
    }
    if (goes_on && reading.asked < keys.size()) continue;
    unread_.pop_front();
    reading.is_asked = true;
    EndIfRead(ticket, reading);
  }
}

void Holds::EndIfRead(Ticket ticket, const Reading& reading) {
  if (!reading.is_asked || reading.in_flight > 0) return;
  OnAllRead(ticket, std::move(reading_.extract(ticket).mapped()));
}

void Holds::OnRead(Ticket read, StatusOr<std::optional<storage::StoredValue>> value) {
  KVD_CHECK(reads_.contains(read), "each read is answered once");
  const auto [ticket, item] = reads_.extract(read).mapped();
  Reading& reading = reading_.at(ticket);
  KVD_CHECK_OP(>, reading.in_flight, 0U);
  --reading.in_flight;
  reading.status.Update(value.status());
  if (value.ok() && value->has_value()) {
    storage::StoredValue& stored = **value;
    reading.found.bytes += stored.value.size();
    if (reading.found.bytes > HoldOf(shard_.RequestOf(ticket)).max_bytes)
      stored.value = std::string();
    reading.found.values[item] = FoundOf(std::move(stored));
  }
  EndIfRead(ticket, reading);
  ReadOn();
}

void Holds::OnAllRead(Ticket ticket, Reading reading) {
  const Request& request = shard_.RequestOf(ticket);
  shard_.replicas->disk_delay().Note(shard_.context.now - request.since, shard_.context.now);
  const Hold hold = HoldOf(request);
  const LockTable::Place place(hold.age, ticket);
  Claim* claim = shard_.locks.Find(request.partition, place);
  // A deposed owner keeps its claims until the end of the round.
  if (claim == nullptr || !shard_.Reigns(request.partition) || !reading.status.ok() ||
      request.answered) {
    shard_.locks.Remove(request.partition, place);
    if (!reading.status.ok())
      return shard_.router.OnUnread(ticket, request.partition, reading.status);
    return shard_.Reply(ticket, Broken{});
  }
  KVD_CHECK(claim->state == Claim::State::kGranted, "a hold reads only while it is granted");
  KeysRead& read = reading.found;
  if (read.bytes > hold.max_bytes) read.values.clear();
  if (!JudgeExpiry(ticket, read, *claim)) return;
  shard_.locks.Renew(*claim);
  if (!IsIntact(*claim)) return shard_.Reply(ticket, Broken{});
  read.is_contended = hold.reserves && shard_.locks.IsContended(request.partition, place);
  if (!hold.is_alone) {
    claim->kept_until = request.deadline;
    return shard_.Reply(ticket, LockGranted{reading.grant, std::move(read)});
  }
  if (!hold.reserves) {
    shard_.locks.Remove(request.partition, place);
    shard_.locks.EndReservation(request.partition, hold.age);
  }
  shard_.gets.AnswerIfOwner(ticket, LockGranted{reading.grant, std::move(read)});
}

// As for a get, only the log decides that a key has expired, and a locked key does not.
bool Holds::JudgeExpiry(Ticket ticket, KeysRead& read, Claim& claim) {
  const Request& request = shard_.RequestOf(ticket);
  const PartitionId partition = request.partition;
  for (size_t item = 0; item < read.values.size(); ++item) {
    Found& found = read.values[item];
    const UnixMillis end = found.expires_at;
    if (end == 0) continue;
    if (const UnixMillis now = shard_.expiry.Now(partition); now < end) {
      found.expires_in_ms = end - now;
      claim.first_expiry = claim.first_expiry == 0 ? end : std::min(claim.first_expiry, end);
    } else if (shard_.expiry.TimeOf(partition) < end) {
      shard_.locks.Remove(partition, {request.age, ticket});
      shard_.expiry.CatchUp(partition, end);
      shard_.router.Wait(ticket, shard_.context.now);
      return false;
    } else if (const auto* lock =
                   shard_.locks.Of(partition).LockOn(WritesOf(request.operation)[item].key)) {
      Enqueue(ticket, lock->vote);
      return false;
    } else {
      found = {};
    }
  }
  return true;
}

// The hold may end at once: the moment of the read was before any Release was sent.
void Holds::OnRelease(Ticket ticket, const Request& request) {
  shard_.CheckReigns(request.partition);
  const PartitionId partition = request.partition;
  const Release release = std::get<Release>(ErrandOf(request).step);
  const auto& [age, grant, keeps, snapshot, spares_reservations] = release;
  Claim* claim = FindReleased(partition, release);
  const bool is_unbroken =
      claim != nullptr &&
      ((IsIntact(*claim) &&
        !storage::HasExpired(claim->first_expiry, shard_.expiry.Now(partition))) ||
       IsBroken(Rule::kReleaseIgnoresGrant));
  if (is_unbroken && snapshot != 0 && claim != nullptr && claim->opened)
    shard_.cuts.KeepOfSnapshot(snapshot, partition, claim->opened);
  const bool has_mark = claim != nullptr && snapshot != 0 && claim->mark.has_value();
  const Index mark = has_mark ? *claim->mark : 0;  // Cancel() destroys the claim.
  const bool skips_confirmation = claim != nullptr && claim->kind == Claim::Kind::kRangeHold &&
                                  IsBroken(Rule::kReleaseUnconfirmed);
  if (!keeps) {
    Cancel(partition, age, spares_reservations);
  } else if (claim != nullptr) {
    shard_.locks.Renew(*claim);
  }
  if (!is_unbroken) return shard_.Reply(ticket, Broken{});
  if (has_mark) return marks_.AnswerWhenApplied(ticket, mark);
  if (skips_confirmation) return shard_.Reply(ticket, Unbroken{});
  shard_.gets.AnswerIfOwner(ticket, Unbroken{});
}

std::vector<Ticket> Holds::HoldsOf(PartitionId partition, const Age& age) const {
  std::vector<Ticket> tickets;
  const LockTable::Queue& queue = shard_.locks.QueueOf(partition);
  for (auto at = queue.lower_bound({age, Ticket{}}); at != queue.end() && at->first.first == age;
       ++at) {
    if (at->second.holds() || at->second.reserves()) tickets.push_back(at->first.second);
  }
  return tickets;
}

// Only the hold that gave the reply counts. A late copy of it may have seen a later state.
Claim* Holds::FindReleased(PartitionId partition, const Release& release) const {
  std::vector<Ticket> newest_first = HoldsOf(partition, release.age);
  std::ranges::reverse(newest_first);
  for (const Ticket hold : newest_first) {
    if (release.grant == Grant{shard_.TermOf(partition), hold.value} ||
        IsBroken(Rule::kReleaseIgnoresGrant) || IsBroken(Rule::kHoldFiles)) {
      return shard_.locks.Find(partition, {release.age, hold});
    }
  }
  return nullptr;
}

void Holds::Cancel(PartitionId partition, const Age& age, bool spares_reservations) {
  for (const Ticket ticket : HoldsOf(partition, age)) {
    if (spares_reservations && shard_.locks.Find(partition, {age, ticket})->reserves()) continue;
    shard_.locks.Remove(partition, {age, ticket});
    const Request* request = shard_.Find(ticket);
    if (request != nullptr && request->stage == Stage::kQueued) shard_.Reply(ticket, Broken{});
  }
}

}  // namespace kvd::node

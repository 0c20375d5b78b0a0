#include "server/node/barrier/range_holds.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/hash.h"
#include "common/sabotage.h"

namespace kvd::node {
namespace {

const RangeHold& RangeHoldOf(const Request& request) {
  return std::get<RangeHold>(std::get<Errand>(request.operation).step);
}

}  // namespace

// Any write moves the partition's time, so a hold cannot stop expiry. It only lets the keys expire
// that were due when it arrived.
void RangeHolds::OnHold(Ticket ticket, Request& request) {
  const PartitionId partition = request.partition;
  shard_.CheckReigns(partition);
  const RangeHold& hold = RangeHoldOf(request);
  const bool reserves = hold.purpose == HoldPurpose::kReservation;
  if (request.awaited_expiry == 0) request.awaited_expiry = shard_.expiry.Now(partition);
  if (!reserves && shard_.expiry.IsBehind(partition, request.awaited_expiry) &&
      !IsBroken(Rule::kHoldSkipsCatchUp)) {
    shard_.expiry.CatchUp(partition, request.awaited_expiry);
    return shard_.router.Wait(ticket, shard_.context.now);
  }
  request.age = hold.age;
  Claim claim{.kind = reserves ? Claim::Kind::kReservation : Claim::Kind::kRangeHold,
              .attempt = hold.attempt};
  for (const RangeHold::Range& range : hold.ranges) claim.ranges.push_back(range.keys);
  if (shard_.router.Queue(ticket)) shard_.locks.Enqueue(partition, ticket, std::move(claim));
}

// The hold may lapse from now on, so that a slow read keeps no writer waiting for long.
void RangeHolds::OnTurn(Ticket ticket) {
  const Request& request = shard_.RequestOf(ticket);
  const PartitionId partition = request.partition;
  const RangeHold& hold = RangeHoldOf(request);
  Claim* claim = shard_.locks.Find(partition, {hold.age, ticket});
  if (claim != nullptr) {
    shard_.locks.Renew(*claim);
    if (!claim->reserves()) claim->kept_until = request.deadline;
  }
  if (hold.purpose == HoldPurpose::kReservation) {
    return shard_.Reply(ticket, LockGranted{{}, AppliedPosition()});
  }
  Part part{ticket,
            {shard_.TermOf(partition), ticket.value},
            {shard_.router.AppliedOf(partition), shard_.expiry.TimeOf(partition)}};
  if (hold.replicated_as && claim != nullptr && shard_.Reigns(partition)) {
    part.mark = marks_.Propose(partition, *hold.replicated_as);
    if (!part.mark) {  // The partition is paused for a cut, or is being handed over.
      shard_.locks.Remove(partition, {hold.age, ticket});
      return shard_.router.Wait(ticket, shard_.context.now);
    }
  }
  if (hold.purpose == HoldPurpose::kMoment || hold.replicated_as)
    return Answer(partition, std::move(part));
  shard_.router.table().Move(ticket, Stage::kReading, shard_.context.now);
  auto reading = std::ranges::find_if(unread_, [&](const Reading& each) {
    return each.hold == hold && !each.parts.contains(partition);
  });
  if (reading == unread_.end()) reading = unread_.insert(reading, Reading{hold});
  reading->parts.emplace(partition, std::move(part));
}

void RangeHolds::StartReads() {
  for (Reading& reading : std::exchange(unread_, {})) Restart(std::move(reading));
}

void RangeHolds::Restart(Reading reading) {
  reading.range = reading.keys = 0;
  for (auto& [partition, part] : reading.parts) {
    if (reading.hold.purpose == HoldPurpose::kCheck)
      part.digests.assign(reading.hold.ranges.size(), {});
  }
  KeyRange first = reading.hold.ranges.front().keys;
  Read(std::move(reading), std::move(first));
}

void RangeHolds::Read(Reading reading, KeyRange rest) {
  const Ticket ticket = reading.parts.begin()->second.ticket;
  const bool opens = reading.hold.purpose == HoldPurpose::kSnapshot;
  const uint32_t limit = opens ? 1 : reading.hold.ranges[reading.range].max_keys - reading.keys;
  ScanJob job{ticket,
              {std::move(rest), limit, kMaxScanBytes, ScanWant::kHeads},
              {},
              shard_.RequestOf(ticket).deadline};
  for (const auto& [partition, part] : reading.parts)
    job.sources.push_back({.partition = partition, .applied = part.applied.index, .opens = opens});
  shard_.effects.scans.push_back(std::move(job));
  reading_.emplace(ticket, std::move(reading));
}

void RangeHolds::OnScanned(Ticket job, StatusOr<partition::ScanRead> read) {
  Reading reading = std::move(reading_.extract(job).mapped());
  if (!read.ok() && reading.parts.size() == 1) {
    const PartitionId partition = reading.parts.begin()->first;
    shard_.locks.Remove(partition, {reading.hold.age, job});
    return shard_.router.OnUnread(job, partition, read.status());
  }
  if (!read.ok()) {  // The damage is in any of them, or in the key index.
    for (auto& part : reading.parts) Restart({reading.hold, {std::move(part)}});
    return;
  }
  ScanPage& page = read->page;
  for (auto& [partition, part] : reading.parts)
    part.is_lost = part.is_lost || !std::ranges::binary_search(page.partitions, partition);
  for (size_t i = 0; i < read->states.size(); ++i)
    reading.parts.at(page.partitions[i]).opened = std::move(read->states[i]);
  if (reading.hold.purpose == HoldPurpose::kCheck) {
    SumUp(reading, page);
    const RangeHold::Range& range = reading.hold.ranges[reading.range];
    KeyRange rest{std::move(page.next), range.keys.end};
    if (!rest.start.empty() && reading.keys < range.max_keys)
      return Read(std::move(reading), std::move(rest));
    reading.keys = 0;
    if (++reading.range < reading.hold.ranges.size()) {
      rest = reading.hold.ranges[reading.range].keys;
      return Read(std::move(reading), std::move(rest));
    }
  }
  for (auto& [partition, part] : reading.parts) Answer(partition, std::move(part));
}

// A key that the transaction itself has locked does not expire.
void RangeHolds::SumUp(Reading& reading, const ScanPage& page) const {
  const KeyPlacement placement = shard_.context.topology->key_placement();
  for (const ScanEntry& entry : page.entries) {
    const PartitionId partition = placement.PartitionOf(entry.key);
    Part& part = reading.parts.at(partition);
    AddToDigest(entry, reading.hold.ranges[reading.range].compares_values,
                part.digests[reading.range]);
    ++reading.keys;
    if (entry.expires_at == 0 || IsBroken(Rule::kCheckIgnoresExpiry)) continue;
    bool is_locked = false;
    shard_.locks.Of(partition).ForEachInTheWay(entry.key, true, [&](const auto& intent) {
      is_locked = is_locked || intent.attempt == reading.hold.attempt;
    });
    if (!is_locked && (part.first_expiry == 0 || entry.expires_at < part.first_expiry))
      part.first_expiry = entry.expires_at;
  }
}

LockGranted RangeHolds::GrantOf(HoldPurpose purpose, Part& part) {
  if (purpose == HoldPurpose::kCheck) return {part.grant, RangesDigested{std::move(part.digests)}};
  if (purpose == HoldPurpose::kMoment) return {part.grant, part.applied};
  StateOpened opened{.mark = part.mark};
  if (part.opened) opened.applied = {part.opened->applied().index, part.opened->applied().time};
  return {part.grant, opened};
}

void RangeHolds::Answer(PartitionId partition, Part part) {
  const Request& request = shard_.RequestOf(part.ticket);
  const RangeHold& hold = RangeHoldOf(request);
  const LockTable::Place place(hold.age, part.ticket);
  Claim* claim = shard_.locks.Find(partition, place);
  // A deposed owner keeps its claims until the end of the round.
  if (claim == nullptr || !shard_.Reigns(partition) || part.is_lost || request.answered) {
    shard_.locks.Remove(partition, place);
    return shard_.Reply(part.ticket, Broken{});
  }
  if (hold.is_alone) {
    shard_.locks.Remove(partition, place);
    return AnswerAlone(partition, hold.purpose, std::move(part));
  }
  claim->first_expiry = part.first_expiry;
  claim->opened = part.opened;
  claim->mark = part.mark;
  shard_.locks.Renew(*claim);
  shard_.Reply(part.ticket, GrantOf(hold.purpose, part));
}

// No Release follows, so the owner draws the id of a snapshot. A late copy of the hold gets
// another.
void RangeHolds::AnswerAlone(PartitionId partition, HoldPurpose purpose, Part part) {
  const Context& context = shard_.context;
  if (storage::HasExpired(part.first_expiry, shard_.expiry.Now(partition)))
    return shard_.Reply(part.ticket, Broken{});
  LockGranted granted = GrantOf(purpose, part);
  if (part.opened) {
    ByteWriter name;
    name.Integers(context.self.value, context.incarnation.nonce, part.ticket.value);
    const uint64_t id = Hash64(name.bytes()) | 1U;
    std::get<StateOpened>(granted.reply).kept_as = id;
    shard_.cuts.KeepOfSnapshot(id, partition, std::move(part.opened));
  }
  shard_.gets.AnswerIfOwner(part.ticket, std::move(granted));
}

}  // namespace kvd::node

#include "server/node/scan/scan_executor.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include "server/partition/reads/scan_snapshots.h"

namespace kvd::node {
namespace {

Refusal SnapshotRefusal(partition::ScanRead::Obstacle obstacle, PartitionId of,
                        const std::string& self) {
  if (obstacle == partition::ScanRead::Obstacle::kSnapshotLost) {
    return RefusalOf(
        Reason::kNotFound, of,
        fmt::format("{} does not hold this snapshot of partition {}: the owner changed, or "
                    "the reader was too slow; read the partition again from its start",
                    self, of.value),
        {{"node", self}});
  }
  const std::string held = fmt::to_string(partition::ScanSnapshots::kMaxHeld);
  return {.reason = Reason::kOverloaded,
          .message = fmt::format("{} holds {} snapshots for other readers; partition {} is not "
                                 "read; run fewer backups at a time, or wait a minute",
                                 self, held, of.value),
          .metadata = {{"node", self}, {kHeldSnapshots, held}},
          .retry_after = std::chrono::milliseconds(500)};
}

Refusal SnapshotLost(PartitionId of, const std::string& self) {
  return RefusalOf(Reason::kNotFound, of,
                   fmt::format("the snapshot is lost: it was released, has timed out or was "
                               "displaced by newer ones, or the nodes that kept partition {} are "
                               "down or have restarted; take a new one, and read from the start",
                               of.value),
                   {{"node", self}});
}

}  // namespace

void ScanExecutor::Execute(Ticket ticket, Request& request) {
  request.owner = context_.self;
  router_.table().Move(ticket, Stage::kReading, context_.now);
  const auto& asked = std::get<ScanPart>(request.operation);
  if (!std::holds_alternative<RangeSnapshot>(asked.query.view)) return roll_calls_.Add(ticket);
  // The states of a snapshot never change, so they need no confirmation and no lock.
  Part part{.ticket = ticket};
  for (const PartitionId partition : asked.partitions) {
    if (cuts_.FindFor(asked, partition)) {
      part.sources.push_back({.partition = partition, .applied = 0});
    } else if (part.sources.empty()) {
      return router_.Finish(ticket, SnapshotLost(partition, context_.card.name));
    }
  }
  Wait(std::move(part));
}

void ScanExecutor::OnRollCall(const RollCalls::Verdict& verdict, const Request& request) {
  const auto& asked = std::get<ScanPart>(request.operation);
  Part part{.ticket = verdict.read};
  part.sources.reserve(asked.partitions.size());
  for (const PartitionId partition : asked.partitions) {
    const raft::ReadId id{next_read_id_ + part.sources.size()};
    const auto source = Prepare(asked, partition, id, verdict.is_confirmed);
    if (source) part.sources.push_back(*source);
  }
  Wait(std::move(part));
}

void ScanExecutor::Wait(Part part) {
  const uint64_t first_id = next_read_id_;
  next_read_id_ += part.sources.size() + 1;
  waiting_.emplace(first_id, std::move(part));
}

std::optional<ScanExecutor::Source> ScanExecutor::Prepare(const ScanPart& asked,
                                                          PartitionId partition, raft::ReadId id,
                                                          bool is_confirmed) {
  if (std::holds_alternative<BackupCut>(asked.query.view))
    return Source{.partition = partition, .applied = 0};
  const LocalReplica* replica = replicas_->Get(partition);
  if (replica == nullptr) return std::nullopt;
  if (!replica->Owns()) {
    const auto may_be_alive = [this](NodeId node) { return !peers_->IsDown(node, context_.now); };
    if (!asked.stale || !replica->ServesStaleReads(may_be_alive)) return std::nullopt;
    return Source{.partition = partition, .applied = router_.AppliedOf(partition)};
  }
  if (is_confirmed) return Source{partition, replica->raft().term(), replica->raft().commit()};
  // A refusal of this request would name only its first partition. So any other partition that
  // lacks a majority is left out of the answer, which makes the sender retry it separately.
  const auto is_alive = [this](NodeId node) { return peers_->IsReachable(node); };
  if (partition != asked.partitions.front() && !replica->HasMajority(is_alive)) return std::nullopt;
  if (!replicas_->Change(partition)->raft().Read(id)) return std::nullopt;
  return Source{.partition = partition, .term = replica->raft().term()};
}

void ScanExecutor::OnConfirmed(const raft::ConfirmedRead& read) {
  const auto behind = waiting_.upper_bound(read.id.value);
  if (behind == waiting_.begin()) return;
  auto& [first_id, part] = *std::prev(behind);
  const uint64_t place = read.id.value - first_id;
  if (place < part.sources.size()) part.sources[place].applied = read.index;
}

bool ScanExecutor::IsReady(const Source& source) const {
  return source.applied && router_.AppliedOf(source.partition) >= *source.applied &&
         expiry_.TimeOf(source.partition) >= source.awaited;
}

bool ScanExecutor::AwaitsLocks(const Part& part, const Source& source) const {
  if (part.age.stamp == 0) return false;
  const Claim* claim = locks_.Find(source.partition, {part.age, part.ticket});
  return claim != nullptr && claim->state != Claim::State::kGranted;
}

bool ScanExecutor::IsLost(const Source& source) const {
  return !replicas_->Owns(source.partition) ||
         replicas_->Find(source.partition)->term() != source.term;
}

std::optional<PartitionId> ScanExecutor::FindLostHome(const Part& part,
                                                      const Request& request) const {
  std::optional<PartitionId> lost;
  const auto look = [&](std::string_view /*key*/, const partition::Intent& intent) {
    const PartitionId home = intent.attempt.home;
    if (!lost && router_.routes().LacksMajority(home, /*may_relay=*/true, context_.now))
      lost = home;
  };
  const KeyRange& range = std::get<ScanPart>(request.operation).query.range;
  for (const Source& source : part.sources)
    locks_.Of(source.partition).ForEachWriterIn(range, look);
  return lost;
}

void ScanExecutor::ReadReady() {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    at = TryRead(at->second) ? waiting_.erase(at) : std::next(at);
  }
}

bool ScanExecutor::TryRead(Part& part) {
  Request& request = *router_.table().Find(part.ticket);
  if (request.answered) {
    DropClaims(part);
    (void)router_.table().Take(part.ticket);
    return true;
  }
  if (const auto home = part.age.stamp != 0 ? FindLostHome(part, request) : std::nullopt) {
    request.awaited_home = home;
    DropClaims(part);
    return false;
  }
  for (; part.settled < part.sources.size(); ++part.settled) {
    const Source& source = part.sources[part.settled];
    if ((IsReady(source) && !AwaitsLocks(part, source)) || IsLost(source)) continue;
    if (part.was_read) CatchUp(part);
    return false;
  }
  // The first read found a key that may have expired. Only the owner can decide that, so if this
  // replica does not lead, route the request elsewhere. Stale gets do the same.
  if (part.was_read && !IsReady(part.sources.front())) {
    request.awaited_expiry = part.sources.front().awaited;
    DropClaims(part);
    router_.RouteElsewhere(part.ticket, context_.now);
    return true;
  }
  std::erase_if(part.sources, [this](const Source& source) { return !IsReady(source); });
  effects_.scans.push_back(JobFor(part, request));
  const Ticket ticket = part.ticket;
  reading_.emplace(ticket, std::move(part));
  return true;
}

// Of a snapshot, only the first page heeds locks, and does so for the whole range.
ScanJob ScanExecutor::JobFor(const Part& part, const Request& request) const {
  const ScanPart& asked = std::get<ScanPart>(request.operation);
  ScanJob job{part.ticket, asked.query, {}, request.deadline};
  job.sources.reserve(part.sources.size());
  const bool heeds_locks = !asked.stale && !IndexOf(asked.query.view);
  for (const Source& source : part.sources) {
    const PartitionId partition = source.partition;
    if (std::holds_alternative<RangeSnapshot>(asked.query.view)) {
      // One that is dropped meanwhile is left out, and is refused when it is asked for again.
      if (auto state = cuts_.FindFor(asked, partition))
        job.sources.push_back({.partition = partition, .cut = std::move(state)});
      continue;
    }
    job.sources.push_back(
        request.cut() != nullptr
            ? partition::ScanSource{.partition = partition,
                                    .cut = cuts_.FindOfCut(partition, *request.cut())}
            : partition::ScanSource{partition, router_.AppliedOf(partition), heeds_locks});
  }
  if (asked.bounds.empty()) return job;
  for (partition::ScanSource& source : job.sources) {
    const auto place = std::ranges::lower_bound(asked.partitions, source.partition);
    const auto position = static_cast<size_t>(place - asked.partitions.begin());
    source.bound = bounds_.At(source.partition, asked.bounds[position]);
  }
  return job;
}

// A partition that has changed its owner is left out, because its claim could not be served.
void ScanExecutor::ClaimRange(Part& part) {
  const Request& request = *router_.table().Find(part.ticket);
  std::erase_if(part.sources, [this](const Source& source) { return IsLost(source); });
  for (const Source& source : part.sources) {
    locks_.Enqueue(source.partition, part.ticket,
                   {.kind = Claim::Kind::kScan,
                    .ranges = {std::get<ScanPart>(request.operation).query.range}});
  }
  router_.table().Hurry(part.ticket, replicas_->longest_round_trip(), context_.now);
  part.age = request.age;
  part.settled = 0;
  part.was_read = part.was_read && !part.sources.empty();
}

void ScanExecutor::DropClaims(const Part& part) {
  if (part.age.stamp == 0) return;
  for (const Source& source : part.sources)
    locks_.Remove(source.partition, {part.age, part.ticket});
}

void ScanExecutor::OnScanned(Ticket ticket, StatusOr<partition::ScanRead> read) {
  Part part = std::move(reading_.at(ticket));
  reading_.erase(ticket);
  if (read.ok() && read->obstacle == partition::ScanRead::Obstacle::kLocked) {
    ClaimRange(part);
    return Wait(std::move(part));
  }
  DropClaims(part);
  if (!read.ok()) {
    if (part.sources.size() == 1) {
      return router_.OnUnread(ticket, part.sources.front().partition, read.status());
    }
    // The damage is in any of them, or in the key index. The others are asked for one by one.
    part.sources.resize(1);
    return Wait(std::move(part));
  }
  if (read->obstacle != partition::ScanRead::Obstacle::kNone) {
    return router_.Finish(ticket, SnapshotRefusal(read->obstacle, part.sources.front().partition,
                                                  context_.card.name));
  }
  records_ += read->records;
  if (AwaitOverdue(part, *read)) return Wait(std::move(part));
  const auto now_of = [this](PartitionId partition) { return expiry_.NowForReads(partition); };
  SetTimesLeft(context_, now_of, read->page);
  if (!std::get<ScanPart>(router_.table().Find(ticket)->operation).bounds.empty()) {
    for (const PartitionId partition : read->page.partitions) {
      read->page.applied.push_back(router_.AppliedOf(partition));
    }
  }
  router_.Finish(ticket, std::move(read->page));
}

bool ScanExecutor::AwaitOverdue(Part& part, const partition::ScanRead& read) const {
  if (read.earliest_expiries.empty()) return false;
  for (Source& source : part.sources) {
    if (source.arrived == 0) source.arrived = expiry_.NowForReads(source.partition);
  }
  const auto is_overdue = [&](const Source& source) {
    const auto end = read.earliest_expiries.find(source.partition);
    return end != read.earliest_expiries.end() && end->second <= source.arrived;
  };
  if (std::ranges::none_of(part.sources, is_overdue)) return false;
  // A repeated read skips expired keys, so it gets further and may find expired keys in other
  // partitions. To make the third read the last, all partitions that this node owns advance their
  // time after the second read.
  for (Source& source : part.sources) {
    if (is_overdue(source) || (part.was_read && source.term != 0)) source.awaited = source.arrived;
  }
  part.was_read = true;
  part.settled = 0;
  part.caught_up_at = Instant::min();
  return true;
}

// Proposes entries that advance each partition's time to Source::awaited. Does so at most once per
// value of `context_.now`, so that a refused proposal is not retried in an endless loop.
void ScanExecutor::CatchUp(Part& part) {
  if (std::exchange(part.caught_up_at, context_.now) == context_.now) return;
  for (const Source& source : part.sources) {
    if (source.awaited != 0) expiry_.CatchUp(source.partition, source.awaited);
  }
}

void SetTimesLeft(const Context& context, const std::function<UnixMillis(PartitionId)>& now_of,
                  ScanPage& page) {
  for (ScanEntry& entry : page.entries) {
    if (entry.expires_at == 0) continue;
    const UnixMillis now = now_of(context.topology->key_placement().PartitionOf(entry.key));
    const uint64_t left = now < entry.expires_at ? entry.expires_at - now : 1;
    entry.expires_in_ms = std::min(entry.expires_in_ms, left);
  }
}

}  // namespace kvd::node

#include "server/node/expiry/expiry.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "server/partition/command.h"
#include "server/partition/sessions.h"
#include "server/topology/reports.h"

namespace kvd::node {
namespace {

using partition::kLatestTime;
using partition::kNothingDue;
using partition::Lifetime;

// The interval between sweeps for expired keys. Keys that expire within it share a log entry.
constexpr Duration kSweepEvery = std::chrono::milliseconds(500);
constexpr Duration kSweepAfterError = std::chrono::minutes(1);

// How many sweeps in a row a partition with a backlog gets, to profit from the block cache.
constexpr int kSweepsPerTurn = 64;

// Followers sweep this much later than the owner, which by then has deleted most expired keys.
constexpr uint64_t kFollowerLagMs = 2000;

// Expired keys that wait longer than this for a sweep count as a backlog.
constexpr uint64_t kBacklogMs = 1000;

// The clock skew in ms that a write with this TTL tolerates. The minimum covers heartbeat delays.
uint64_t ToleranceFor(uint64_t ttl_ms) {
  return std::clamp<uint64_t>(ttl_ms / 20, 250, 1000);
}

Refusal TooFarAhead(UnixMillis end) {
  return BadRequest("expires_at_ms",
                    fmt::format("expires_at_ms {} is more than 100 years ahead; not "
                                "written: give milliseconds since 1970",
                                end));
}

std::string FormatApart(uint64_t ms) {
  return ms < 10'000 ? fmt::format("{} ms", ms) : fmt::format("{} s", ms / 1000);
}

// The refusal of an expiry time when the replicas cannot agree on the current time. `apart` is how
// far their clocks differ, in ms, or nullopt if too few of the clocks are known.
Refusal TimeUnknown(PartitionId partition, std::optional<uint64_t> apart) {
  const std::string why =
      apart ? fmt::format(
                  "their clocks are {} apart, and a node that could settle it is silent; "
                  "not written: start that node, or restart the one whose clock is wrong",
                  FormatApart(*apart))
            : "too few of them were heard yet; not written: try again";
  Refusal refusal = RefusalOf(
      Reason::kNoMajority, partition,
      fmt::format("the replicas of partition {} cannot tell the time: {}", partition.value, why));
  if (apart) refusal.metadata[kClocksApart] = fmt::to_string(*apart);
  return refusal;
}

}  // namespace

void Expiry::AddPartition(PartitionId partition, UnixMillis time) {
  if (partition == topology::kSystemPartition) return;
  State& state = partitions_[partition] = {.time = time};
  if (time != 0) SetDue(state, 0);  // The first sweep finds the real due time.
}

UnixMillis Expiry::TimeOf(PartitionId partition) const {
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? 0 : found->second.time;
}

UnixMillis Expiry::ExtrapolatedTime(const State& state) const {
  if (state.anchor == 0) return 0;
  return state.anchor + Milliseconds((context_.now - state.anchored) / 100 * 99);
}

UnixMillis Expiry::MajorityTime(PartitionId partition, UnixMillis if_unknown) const {
  return replicas_->Find(partition)->configuration().MajorityIndex(
      [&](const raft::ReplicaDescriptor& voter) {
        return clocks_.Of(voter.node).value_or(if_unknown);
      });
}

UnixMillis Expiry::Now(PartitionId partition) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return 0;
  const State& state = found->second;
  // Add elapsed time to the log's timestamp only if that is from the current term. The previous
  // owner may have added less, so the time would jump, and the TTLs that it set would expire early.
  const bool runs_on = state.term == replicas_->Find(partition)->term();
  const UnixMillis by_log = runs_on ? ExtrapolatedTime(state) : state.time;
  return std::min(std::max(MajorityTime(partition, 0), by_log), kLatestTime);
}

UnixMillis Expiry::NowForReads(PartitionId partition) const {
  const UnixMillis now = Now(partition);
  if (!partitions_.contains(partition) || replicas_->Owns(partition)) return now;
  return std::max(now, MajorityTime(partition, clocks_.Of(context_.self).value_or(0)));
}

// A TTL counts from the timestamp of its log entry. It is refused if a voter whose clock is unknown
// could later make the timestamps jump forward, because the key would then expire early.
std::optional<Refusal> Expiry::Refuse(PartitionId partition,
                                      const partition::Mutation& mutation) const {
  for (const KeyWrite& write : mutation.writes) {
    const Lifetime& lifetime = write.lifetime;
    if (lifetime.ms == 0) continue;
    const UnixMillis now = Now(partition);
    const UnixMillis latest = MajorityTime(partition, kLatestTime);
    if (now == 0 || latest == kLatestTime) return TimeUnknown(partition, std::nullopt);
    if (lifetime.kind == Lifetime::Kind::kUntil) {
      if (lifetime.ms > now + Lifetime::kMaxMs) return TooFarAhead(lifetime.ms);
    } else if (latest > now + ToleranceFor(lifetime.ms)) {
      return TimeUnknown(partition, latest - now);
    }
  }
  return std::nullopt;
}

bool Expiry::IsInFlight(PartitionId partition, const Proposal& proposal) const {
  return proposal.term != 0 && proposal.term == replicas_->Find(partition)->term();
}

// Proposes the deletion of `expired`, with the timestamp Now(). A full disk does not prevent this.
Expiry::Proposal Expiry::Propose(PartitionId partition, std::vector<std::string> expired) {
  const UnixMillis now = Now(partition);
  if (now == 0) return {};
  partition::Mutation batch;
  for (std::string& key : expired) {
    batch.writes.push_back({.key = std::move(key), .action = KeyWrite::Action::kExpire});
  }
  const auto proposed = replicas_->Change(partition)->Propose(
      partition::EncodeCommand({.mutation = std::move(batch), .now = now}), context_.now);
  const auto* at = std::get_if<raft::Replica::Proposed>(&proposed);
  if (at == nullptr) return {};
  return {.term = at->term, .index = at->index};
}

void Expiry::CatchUp(PartitionId partition, UnixMillis time) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.time >= time || !replicas_->Owns(partition))
    return;
  Proposal& last = found->second.catching_up;
  if (!IsInFlight(partition, last)) last = Propose(partition, {});
}

bool Expiry::IsBehind(PartitionId partition, UnixMillis time) const {
  const auto found = partitions_.find(partition);
  return found != partitions_.end() && found->second.next_due <= time && found->second.time < time;
}

bool Expiry::OnApplied(const partition::Applied& applied) {
  const auto found = partitions_.find(applied.partition);
  if (found == partitions_.end() || applied.outcomes.empty()) return false;
  State& state = found->second;
  AgeClientsOnNewDay(applied, std::exchange(state.time, applied.time));
  // ExtrapolatedTime() is the log timestamp `anchor` plus the time since it was applied. Take a new
  // anchor only in a new term, or if the log is ahead of that sum. A timestamp is as old as its
  // commit took when it is applied, so taking each one as the anchor would keep losing that time.
  if (state.time > ExtrapolatedTime(state) || state.term != applied.outcomes.back().term) {
    state.term = applied.outcomes.back().term;
    state.anchor = state.time;
    state.anchored = context_.now;
  }
  expired_ += applied.expired;
  pace_.OnFiled(applied.filed);
  SetDue(state, applied.next_due);
  const auto ends = [&](Proposal& proposal) {
    if (proposal.term == 0 || proposal.index > applied.outcomes.back().index) return false;
    proposal = {};
    return true;
  };
  if (ends(state.clearing)) GoOn(applied.partition, state);
  return ends(state.catching_up);
}

// A day that is missed, as in a failover, only keeps the clients longer.
void Expiry::AgeClientsOnNewDay(const partition::Applied& applied, UnixMillis before) {
  constexpr UnixMillis kDayMs = partition::Sessions::kDayMs;
  if (before == 0 || before / kDayMs == applied.time / kDayMs) return;
  if (!replicas_->Owns(applied.partition)) return;
  const partition::Command command{
      .mutation = {}, .now = applied.time, .phase = partition::AgeClients()};
  (void)replicas_->Change(applied.partition)
      ->Propose(partition::EncodeCommand(command), context_.now);
}

void Expiry::OnInstalled(PartitionId partition) {
  const auto found = partitions_.find(partition);
  if (found != partitions_.end()) SetDue(found->second, 0);
}

void Expiry::SetDue(State& state, UnixMillis due) {
  state.next_due = due;
  if (due != kNothingDue) find_at_ = std::min(find_at_, context_.now + kSweepEvery);
}

// Schedules the partition's next sweep, after a sweep or after its deletions were applied.
void Expiry::GoOn(PartitionId partition, const State& state) {
  if (state.sweeps_left > 0) due_.push_back(partition);
  find_at_ = std::min(find_at_, state.sweep_from);
}

void Expiry::FindDue() {
  find_at_ = Instant::max();
  bool has_backlog = false;
  for (const PartitionId partition : partitions_.SortedKeys()) {
    State& state = partitions_.at(partition);
    if (state.next_due == kNothingDue) continue;
    find_at_ = context_.now + kSweepEvery;
    const UnixMillis due = state.next_due + (replicas_->Owns(partition) ? 0 : kFollowerLagMs);
    const UnixMillis now = Now(partition);
    if (state.next_due != 0 && due > now) continue;
    has_backlog = has_backlog || due + kBacklogMs < now;
    if (context_.now < state.sweep_from || IsInFlight(partition, state.clearing)) continue;
    state.sweeps_left = kSweepsPerTurn;
    due_.push_back(partition);
  }
  if (!has_backlog) pace_.OnNoBacklog();
  std::ranges::stable_sort(due_, std::greater(),
                           [this](PartitionId one) { return partitions_.at(one).next_due; });
}

void Expiry::Advance() {
  if (context_.now < NextWakeAt()) return;
  if (due_.empty()) FindDue();
  while (!due_.empty() && !sweeping_since_) {
    const PartitionId partition = due_.back();
    due_.pop_back();
    if (!partitions_.contains(partition)) continue;
    effects_.sweeps.push_back(
        {.partition = partition, .now = Now(partition), .is_owner = replicas_->Owns(partition)});
    sweeping_since_ = context_.now;
  }
}

Instant Expiry::NextWakeAt() const {
  if (sweeping_since_) return Instant::max();
  return due_.empty() ? std::max(find_at_, rest_until_) : rest_until_;
}

void Expiry::OnSwept(PartitionId partition, StatusOr<partition::Swept> swept, Duration took) {
  // A sweep that finds keys is charged once per replica. Deleting the keys costs about as much as
  // finding them, and each node also applies the deletions of the partitions that it only follows.
  const uint32_t sweeps =
      swept.ok() && !swept->expired.empty() ? context_.topology->replication : 1;
  const Duration period =
      pace_.OnSwept(took * sweeps, swept.ok() ? swept->visited : 0, context_.now);
  const Instant began = std::exchange(sweeping_since_, std::nullopt).value_or(context_.now);
  rest_until_ = began + std::min(period, kSweepEvery);

  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  State& state = found->second;
  if (!swept.ok()) {
    state.sweep_from = context_.now + kSweepAfterError;
    return;
  }
  SetDue(state, swept->next_due);
  state.sweep_from = context_.now + (swept->has_more ? Duration::zero() : kSweepEvery / 2);
  state.sweeps_left = swept->has_more ? state.sweeps_left - 1 : 0;
  if (!swept->expired.empty()) {
    state.clearing = Propose(partition, std::move(swept->expired));
  } else if (swept->has_more) {
    GoOn(partition, state);
  }
}

void Expiry::AddTo(Counts& counts) const {
  counts.expired = expired_;
  for (const PartitionId partition : partitions_.SortedKeys()) {
    const State& state = partitions_.at(partition);
    if (state.next_due == 0 || state.next_due == kNothingDue || !replicas_->Owns(partition))
      continue;
    const UnixMillis now = Now(partition);
    counts.expiry_backlog_ms =
        std::max(counts.expiry_backlog_ms, now - std::min(now, state.next_due));
  }
}

}  // namespace kvd::node

#include "server/node/replicas/local_replica.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "server/node/replicas/group_members.h"

namespace kvd::node {
namespace {

// About what the log adds to each entry, and what a snapshot adds to each key.
constexpr uint64_t kLogEntryOverhead = 32;
constexpr uint64_t kSnapshotKeyOverhead = 16;

uint64_t ShareOfBytes(uint64_t bytes, uint64_t part, uint64_t whole) {
  if (part >= whole) return bytes;
  return static_cast<uint64_t>(static_cast<__uint128_t>(bytes) * part / whole);
}

}  // namespace

LocalReplica::LocalReplica(const raft::Replica::Options& options, const RecoveredReplica& found,
                           std::vector<NodeId> order, Instant now)
    : partition_(found.partition),
      first_index_(found.first_index),
      raft_(options, found.restored, now),
      order_(std::move(order)),
      initial_(found.initial),
      settled_(found.restored.configuration),
      applied_(found.restored.applied),
      history_(found.history),
      size_{.keys = found.keys, .bytes = found.bytes},
      log_bytes_(found.log_bytes),
      heard_at_(now) {
  timeline_.Add({applied_, found.time});
}

const partition::History& LocalReplica::history() const {
  static const partition::History kNone;
  return history_ ? *history_ : kNone;
}

bool LocalReplica::Step(const raft::Message& message, NodeId peer, Instant settled, Instant now) {
  raft_.Step(message, peer, now);
  const auto leader = raft_.leader();
  if (raft::IsFromLeader(message) && leader && leader->id == message.from) heard_at_ = now;
  const auto* beat = std::get_if<raft::Beat>(&message.body);
  const bool says_age = beat != nullptr && beat->current && settled != Instant::min();
  if (says_age && raft_.term() == message.term) {
    if (applied_ >= beat->commit) {
      as_of_ = settled;
    } else if (!as_of_at_) {
      as_of_at_ = {beat->commit, settled};
    }
  }
  // Most messages on an idle node are heartbeat replies that change nothing. Report no effects.
  const bool is_quiet_answer = std::holds_alternative<raft::BeatReply>(message.body) &&
                               leader == leader_ && raft_.IsServing() == serving_ &&
                               !raft_.HasEffects();
  return !is_quiet_answer;
}

std::variant<raft::Replica::Proposed, raft::Replica::Refused> LocalReplica::Propose(
    std::string payload, Instant now) {
  if (now < paused_until_) return raft::Replica::Refused::kTransferring;
  const auto proposed = raft_.Propose(std::move(payload));
  if (const auto* at = std::get_if<raft::Replica::Proposed>(&proposed)) {
    proposals_.Add(at->index, now);
  }
  return proposed;
}

void LocalReplica::OnDurable(uint64_t number, Instant now) {
  raft_.OnDurable(number, now);
  auto* write = writes_.begin();
  for (; write != writes_.end() && write->number <= number; ++write) {
    proposals_.Sync(write->through, now);
  }
  writes_.erase(writes_.begin(), write);
}

bool LocalReplica::OnApplied(LogTime applied) {
  applied_ = applied.index;
  timeline_.Add(applied);
  proposals_.Apply(applied_);
  if (as_of_at_ && as_of_at_->first <= applied_) {
    as_of_ = as_of_at_->second;
    as_of_at_.reset();
  }
  return raft_.OnApplied(applied_);
}

void LocalReplica::OnSnapshotSent(ReplicaId follower, std::optional<raft::SnapshotPoint> sent) {
  if (sent && sent->configuration.voters.empty()) sent->configuration = initial_;
  raft_.OnSnapshotSent(follower, std::move(sent));
}

void LocalReplica::OnInstalled(const raft::SnapshotPoint& snapshot) {
  soundness_ = Soundness::kSound;
  flushed_.clear();
  disposable_ = 0;
  log_bytes_ = 0;
  applied_ = snapshot.index;
  timeline_ = {};
  raft_.OnInstalled(snapshot);
}

void LocalReplica::OnFlushed(Index through, uint64_t log_bytes, size_t kept) {
  log_bytes_ = log_bytes;
  flushed_.push_back(through);
  if (flushed_.size() <= kept) return;
  disposable_ = flushed_.front();
  flushed_.pop_front();
}

void LocalReplica::Truncate(Index through) {
  log_bytes_ = LogBytesAfter(through);
  raft_.OnTruncated(through);
}

uint64_t LocalReplica::LogBytesAfter(Index index) const {
  if (index >= raft_.last()) return 0;
  return ShareOfBytes(log_bytes_, raft_.last() - index, raft_.last() + 1 - raft_.first());
}

uint64_t LocalReplica::SnapshotBytes() const {
  return size_.bytes + kSnapshotKeyOverhead * size_.keys;
}

uint64_t LocalReplica::BytesBehind(ReplicaId member) const {
  const auto progress = raft_.ProgressOf(member);
  if (!progress) return 0;
  if (progress->needs_after + 1 < raft_.first()) return size_.bytes;
  const uint64_t of_log = LogBytesAfter(std::min(progress->needs_after, raft_.commit())) -
                          LogBytesAfter(raft_.commit());
  if (!progress->snapshot) return of_log;
  return of_log + size_.bytes -
         ShareOfBytes(size_.bytes, progress->snapshot_bytes, SnapshotBytes());
}

raft::Lag LocalReplica::LagOn(NodeId peer) const {
  raft::Lag lag = busy_ ? raft_.LagOn(peer) : raft::Lag{};
  if (lag == raft::Lag{}) return lag;
  for (const raft::ReplicaDescriptor& member : raft_.configuration().All()) {
    if (member.node == peer) lag.bytes += BytesBehind(member.id);
  }
  return lag;
}

raft::ReplicaEffects LocalReplica::TakeEffects(Instant now, GroupCounts& counts) {
  raft::ReplicaEffects wanted = raft_.TakeEffects();
  if (wanted.election) ++counts.elections.at(static_cast<size_t>(*wanted.election));
  if (wanted.write) {
    const auto& entries = wanted.write->write.entries;
    for (const storage::LogEntry& entry : entries) {
      log_bytes_ += kLogEntryOverhead + entry.payload.size();
    }
    writes_.push_back({.number = wanted.write->number,
                       .since = now,
                       .through = entries.empty() ? 0 : entries.back().index});
  }
  if (!wanted.committed.empty()) {
    committed_at_ = now;
    proposals_.Commit(wanted.committed.back().index, now, counts.commits);
    handed_out_ = wanted.committed.back().index;
  }
  if (!is_halted()) return wanted;
  // Raft may now acknowledge and forget the entries, also those at which the applier has halted.
  // They stay in the log, because nothing is flushed.
  wanted.committed.clear();
  if (raft_.OnApplied(handed_out_))
    std::ranges::move(raft_.TakeEffects().messages, std::back_inserter(wanted.messages));
  return wanted;
}

bool LocalReplica::NoteLeader(Instant now) {
  const auto leader = raft_.leader();
  const bool serving = raft_.IsServing() && is_sound();
  if (leader == leader_ && serving == serving_) return false;
  if (leader_) {
    last_leader_ = leader_->node;
    last_leader_until_ = now;
  }
  leader_ = leader;
  serving_ = serving;
  if (!Leads()) proposals_.Forget();
  return true;
}

std::optional<raft::Configuration> LocalReplica::TakeReplaced() {
  if (settled_index_ == raft_.configuration_index() || !IsSettled(raft_)) return std::nullopt;
  if (!raft_.KnowsConfiguration()) return std::nullopt;
  settled_index_ = raft_.configuration_index();
  if (settled_ == raft_.configuration()) return std::nullopt;
  return std::exchange(settled_, raft_.configuration());
}

void LocalReplica::Beat(NodeId peer, bool is_turn, Frame& frame, Instant now) {
  const bool is_quiet = !busy_ || raft_.IsQuietWith(peer);
  if (is_quiet && busy_) busy_ = !raft_.IsQuiet();
  if (is_quiet && !is_turn) return;
  frame.reply_now = frame.reply_now || raft_.WantsBeat();
  auto beat = raft_.BeatFor(peer, now);
  if (!beat) return;
  frame.raft.push_back({GroupOf(partition_), *std::move(beat)});
  busy_ = true;  // The group stays active until the follower answers this heartbeat.
}

std::optional<Instant> LocalReplica::OldestWrite() const {
  return writes_.empty() ? std::nullopt : std::optional(writes_.front().since);
}

bool LocalReplica::IsInTouch(Instant now, Duration timeout) const {
  if (raft_.role() == raft::Role::kLeader) return true;
  const bool is_member =
      raft_.KnowsConfiguration() && raft_.configuration().Contains(raft_.self().id);
  return is_member && now < heard_at_ + timeout;
}

bool LocalReplica::Votes() const {
  return !settled_.IsJoint() && settled_.IsVoter(raft_.self().id);
}

bool LocalReplica::IsLeaderless(const IsAlive& is_alive) const {
  const auto leader = raft_.leader();
  return !leader || (leader->node != raft_.self().node && !is_alive(leader->node));
}

bool LocalReplica::IsChangingHands(const IsAlive& is_alive, Instant now) const {
  constexpr Duration kHandover = std::chrono::milliseconds(250);
  if (raft_.leader()) return false;
  // `leader_` is still the old leader if NoteLeader() has not run since that leader was lost.
  const NodeId last = leader_ ? leader_->node : last_leader_;
  const bool is_recent = leader_ || now < last_leader_until_ + kHandover;
  return is_recent && (last == raft_.self().node || is_alive(last)) && HasMajority(is_alive);
}

bool LocalReplica::HasMajority(const IsAlive& is_alive) const {
  const raft::Configuration& configuration = raft_.configuration();
  return configuration.HasMajority([&](ReplicaId voter) {
    const NodeId node = configuration.Find(voter)->node;
    return node == raft_.self().node || is_alive(node);
  });
}

// Checks the last committed configuration and not the newest one, because the group still needs the
// committed voters while a membership change is in progress.
bool LocalReplica::HasAllVoters() const {
  const std::vector<raft::ReplicaDescriptor>& voters = settled_.voters;
  if (settled_.IsJoint() || voters.size() < order_.size()) return false;
  if (!busy_) return true;
  return std::ranges::none_of(voters, [&](const raft::ReplicaDescriptor& voter) {
    const auto progress = raft_.ProgressOf(voter.id);
    if (!progress || (progress->match == raft_.last() && !progress->snapshot)) return false;
    // A new leader does not know the follower's match index yet.
    if (progress->match == first_index_) return progress->snapshot;
    if (progress->snapshot || BytesBehind(voter.id) > kInFlightBytes) return true;
    return progress->match + 1 < raft_.first() || progress->match + kInFlightEntries < raft_.last();
  });
}

bool LocalReplica::IsStalled() const {
  if (!busy_ || raft_.role() != raft::Role::kLeader) return false;
  const auto answers = [this](ReplicaId voter) { return raft_.ProgressOf(voter)->active; };
  const auto keeps_up = [this](ReplicaId voter) {
    if (voter == raft_.self().id) return true;
    const raft::Replica::Progress progress = *raft_.ProgressOf(voter);
    // A new leader does not know the follower's match index yet.
    const bool lags = progress.match > first_index_ ? progress.match < raft_.commit()
                                                    : BytesBehind(voter) > kInFlightBytes;
    return progress.active && !progress.snapshot && !lags;
  };
  const raft::Configuration& configuration = raft_.configuration();
  return !configuration.HasMajority(keeps_up) && configuration.HasMajority(answers);
}

std::vector<raft::ReplicaDescriptor> LocalReplica::Ranked() const {
  std::vector<raft::ReplicaDescriptor> ranked = raft_.configuration().voters;
  std::ranges::stable_sort(ranked, {}, [&](const raft::ReplicaDescriptor& voter) {
    return std::ranges::find(order_, voter.node) - order_.begin();
  });
  return ranked;
}

std::optional<ReplicaId> LocalReplica::NextLeader(
    const std::function<bool(const raft::ReplicaDescriptor&)>& may_lead) const {
  std::optional<ReplicaId> best;
  Index best_match = 0;
  for (const raft::ReplicaDescriptor& voter : Ranked()) {
    const auto progress = raft_.ProgressOf(voter.id);
    if (voter.node == raft_.self().node || !progress || !progress->active) continue;
    if (!may_lead(voter)) continue;
    if (best && progress->match <= best_match) continue;
    best = voter.id;
    best_match = progress->match;
  }
  return best;
}

}  // namespace kvd::node

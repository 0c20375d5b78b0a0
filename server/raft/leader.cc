#include "server/raft/leader.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "common/sabotage.h"

namespace kvd::raft {

Leader::Leader(const Replica::Options& options, const ElectionTimer& timer, Term term,
               uint64_t round, LocalLog& log, Outbox& outbox, ReadOutcomes& outcomes)
    : options_(options),
      timer_(timer),
      term_(term),
      log_(log),
      outcomes_(outcomes),
      followers_(options, term, round, log, outbox),
      check_quorum_at_(timer.now() + timer.timeout()) {
  followers_.Follow(timer_.now());
  for (Index i = log_.commit() + 1; i <= log_.last(); ++i) {
    uncommitted_bytes_ += BytesOf(log_.entries().At(i));
  }
  own_term_from_ = Append(storage::EntryKind::kCommand, options.first_entry).index;
}

void Leader::Leave() {
  log_.SetNeededAfter(followers_.NeededAfter());
  std::ranges::copy(reads_.TakeAll(), std::back_inserter(outcomes_.lost));
}

// Returns false if no majority has replied within the election timeout (check-quorum). The replies
// are examined again only when those seen by the last check have become too old.
bool Leader::Advance() {
  const Instant now = timer_.now();
  if (transfer_.has_value() && now >= transfer_->until) transfer_.reset();
  if (now < check_quorum_at_) return true;
  const auto heard = [&](const ReplicaDescriptor& member) {
    const Progress* progress = followers_.Find(member.id);
    const Instant at = progress == nullptr ? now : progress->heard_at();
    return static_cast<Index>(at.time_since_epoch().count());
  };
  const auto heard_count = static_cast<Duration::rep>(log_.configuration().MajorityIndex(heard));
  check_quorum_at_ = Instant(Duration(heard_count)) + timer_.timeout();
  return check_quorum_at_ > now;
}

Instant Leader::NextWakeAt() const {
  return transfer_.has_value() ? std::min(check_quorum_at_, transfer_->until) : check_quorum_at_;
}

Replica::Proposed Leader::Append(storage::EntryKind kind, std::string payload) {
  storage::LogEntry entry{
      .index = log_.last() + 1, .term = term_, .payload = std::move(payload), .kind = kind};
  uncommitted_bytes_ += BytesOf(entry);
  const Replica::Proposed proposed{entry.index, entry.term};
  log_.Append(std::move(entry));
  if (kind == storage::EntryKind::kConfiguration) followers_.Follow(timer_.now());
  followers_.WantToSend();
  return proposed;
}

std::variant<Replica::Proposed, Replica::Refused> Leader::Propose(std::string payload) {
  if (transfer_.has_value()) return Replica::Refused::kTransferring;
  // With nothing uncommitted, accept an entry of any size.
  const bool full = uncommitted_bytes_ + payload.size() > options_.max_uncommitted_bytes;
  if (full && log_.commit() < log_.last()) return Replica::Refused::kTooMuchUncommitted;
  return Append(storage::EntryKind::kCommand, std::move(payload));
}

Index Leader::MatchOf(ReplicaId member) const {
  if (member == options_.self.id) {
    return IsBroken(Rule::kRaftAckBeforeSync) ? log_.last() : log_.durability().durable();
  }
  const Progress* progress = followers_.Find(member);
  return progress == nullptr ? 0 : progress->match();
}

bool Leader::CommitByCounting() {
  const Index counted = log_.configuration().MajorityIndex(
      [this](const ReplicaDescriptor& member) { return MatchOf(member.id); });
  if (counted <= log_.commit()) return true;
  if (log_.entries().TermAt(counted) != term_ && !IsBroken(Rule::kRaftCommitOldTermByCounting)) {
    return true;
  }
  for (Index i = log_.commit() + 1; i <= counted; ++i) {
    uncommitted_bytes_ -= BytesOf(log_.entries().At(i));
  }
  log_.CommitTo(counted);
  return AfterCommit();
}

bool Leader::AfterCommit() {
  if (HasCommittedInTerm()) {
    reads_.OnReadable(log_.commit());
    ConfirmReads();
  }
  if (log_.configuration_index() > log_.commit()) return true;
  if (log_.configuration().IsJoint()) {
    LeaveJoint();
    return true;
  }
  if (log_.configuration().IsVoter(options_.self.id)) return true;
  TransferToSuccessor();
  return false;
}

void Leader::Read(ReadId read) {
  if (IsBroken(Rule::kRaftReadWithoutConfirmation)) {
    outcomes_.confirmed.push_back({read, log_.commit()});
    return;
  }
  // The round in flight began before this read arrived, so only the next one can confirm the read.
  reads_.Add(read, followers_.round() + 1,
             HasCommittedInTerm() ? std::optional(log_.commit()) : std::nullopt);
  ConfirmReads();
}

std::optional<Index> Leader::ReadIndexIf(Replica::IsInTerm is_in_term) const {
  if (IsBroken(Rule::kRaftReadWithoutConfirmation)) return log_.commit();
  const auto counts = [&](const ReplicaDescriptor& member) -> Index {
    return member.id == options_.self.id || is_in_term(member) ? 1 : 0;
  };
  if (!HasCommittedInTerm() || log_.configuration().MajorityIndex(counts) == 0) return std::nullopt;
  return log_.commit();
}

// The latest round of heartbeats that a majority has answered.
uint64_t Leader::AnsweredRound() const {
  const auto answered = [this](const ReplicaDescriptor& member) -> uint64_t {
    if (member.id == options_.self.id) return std::numeric_limits<uint64_t>::max();
    const Progress* progress = followers_.Find(member.id);
    return progress == nullptr ? 0 : progress->answered_round();
  };
  return log_.configuration().MajorityIndex(answered);
}

void Leader::ConfirmReads() {
  if (!reads_.newest_round()) return;
  std::ranges::copy(reads_.TakeConfirmed(AnsweredRound()), std::back_inserter(outcomes_.confirmed));
}

std::optional<Instant> Leader::ConfirmedAt(Instant now) const {
  const uint64_t answered = AnsweredRound();
  if (answered > followers_.round()) return now;  // This replica alone is a majority.
  return timed_beat_ && answered >= timed_beat_->first ? timed_beat_->second : confirmed_at_;
}

std::optional<Message> Leader::BeatFor(NodeId node, Instant now) {
  if (!timed_beat_ || (timed_beat_->second < now && AnsweredRound() >= timed_beat_->first)) {
    if (timed_beat_) confirmed_at_ = timed_beat_->second;
    timed_beat_ = {followers_.round() + 1, now};
  }
  return followers_.BeatFor(node, HasCommittedInTerm());
}

bool Leader::WantsBeat() const {
  const std::optional<uint64_t> newest = reads_.newest_round();
  if (!newest.has_value()) return false;
  return followers_.Any([&](ReplicaId member, const Progress& progress) {
    if (progress.link_down() || progress.beat_round() >= *newest) return false;
    return log_.configuration().IsVoter(member) && MayBeActive(member);
  });
}

bool Leader::IsAtRest() const {
  return IsServing() && !WantsBeat();
}

bool Leader::IsQuietWith(NodeId node) const {
  if (!IsAtRest()) return false;
  const Progress* progress = followers_.FindOn(node);
  return progress != nullptr && progress->HasHeardAll(log_.last());
}

bool Leader::IsQuiet() const {
  return IsAtRest() && followers_.All([this](ReplicaId /*member*/, const Progress& progress) {
    return progress.HasHeardAll(log_.last());
  });
}

Lag Leader::LagOn(NodeId node) const {
  const Progress* progress = followers_.FindOn(node);
  if (progress == nullptr) return {};
  const Index forgotten = log_.entries().first() - 1;
  const bool is_probed = progress->mode() == Progress::Mode::kProbe;
  // Count only the missing entries that are still in the log. After a disaster recovery the log
  // begins at a very high index, and a new member would otherwise seem to lack all lower ones.
  return {.entries = log_.last() - std::clamp(progress->match(), forgotten, log_.last()),
          .snapshots = progress->match() < forgotten ? 1U : 0U,
          .probed = is_probed && progress->match() < log_.commit() ? 1U : 0U};
}

bool Leader::Transfer(ReplicaId to) {
  if (to == options_.self.id || transfer_.has_value()) return false;
  const std::vector<ReplicaDescriptor>& voters = log_.configuration().voters;
  if (std::ranges::find(voters, to, &ReplicaDescriptor::id) == voters.end()) return false;
  // The deadline allows three extra round trips: for `to` to acknowledge the entries in flight, for
  // its election, and for this replica to hear the result.
  transfer_ = Transferring{
      .to = to, .until = timer_.now() + options_.transfer_timeout + 3 * timer_.round_trip()};
  MaybeSendTimeoutNow();
  return true;
}

// Sends TimeoutNow only once, because a second one could depose the leader that the first elected.
void Leader::MaybeSendTimeoutNow() {
  if (!transfer_.has_value() || transfer_->timeout_now_sent) return;
  const Progress* progress = followers_.Find(transfer_->to);
  if (progress == nullptr || progress->match() < log_.last()) return;
  transfer_->timeout_now_sent = true;
  followers_.Send(*log_.configuration().Find(transfer_->to), TimeoutNow{});
}

// Whether `member` has replied within the election timeout. Unlike IsActive(), also true for a
// member that has never replied, during the first election timeout.
bool Leader::MayBeActive(ReplicaId member) const {
  if (member == options_.self.id) return true;
  const Progress* progress = followers_.Find(member);
  return progress != nullptr && timer_.now() < progress->heard_at() + timer_.timeout();
}

bool Leader::IsActive(ReplicaId member) const {
  return MayBeActive(member) &&
         (member == options_.self.id || followers_.Find(member)->was_heard());
}

std::optional<Replica::Progress> Leader::ProgressOf(ReplicaId member) const {
  if (!log_.configuration().Contains(member)) return std::nullopt;
  Replica::Progress seen{.match = MatchOf(member), .active = IsActive(member)};
  const Progress* progress = followers_.Find(member);
  if (progress == nullptr) {
    seen.sent = seen.needs_after = log_.last();
    return seen;
  }
  seen.snapshot = progress->mode() == Progress::Mode::kSnapshot;
  seen.sent = progress->mode() == Progress::Mode::kReplicate ? progress->next() - 1 : seen.match;
  seen.needs_after = progress->needs_after();
  seen.snapshot_bytes = seen.snapshot ? progress->snapshot_bytes() : 0;
  return seen;
}

bool Leader::OnAppendReply(const AppendReply& reply, ReplicaId from) {
  if (!followers_.OnAppendReply(reply, from, timer_.now())) return true;
  MaybeSendTimeoutNow();
  return CommitByCounting();
}

void Leader::OnBeatReply(const BeatReply& reply, ReplicaId from) {
  if (followers_.OnBeatReply(reply, from, timer_.now())) ConfirmReads();
}

}  // namespace kvd::raft

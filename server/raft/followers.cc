#include "server/raft/followers.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "common/check.h"
#include "common/sabotage.h"

namespace kvd::raft {

void Followers::Follow(Instant now) {
  const Configuration& configuration = log_.configuration();
  std::erase_if(followers_,
                [&](const auto& entry) { return !configuration.Contains(entry.first); });
  const Index presumed = std::max(log_.NeededAfter().value_or(0), log_.entries().first() - 1);
  for (const ReplicaDescriptor& member : configuration.All()) {
    if (member.id == options_.self.id) continue;
    followers_.try_emplace(member.id, Follower{member, Progress(log_.last() + 1, now,
                                                                options_.first_index, presumed)});
  }
}

const Progress* Followers::Find(ReplicaId member) const {
  const auto it = followers_.find(member);
  return it == followers_.end() ? nullptr : &it->second.progress;
}

const Progress* Followers::FindOn(NodeId node) const {
  const auto on_node = [node](const auto& entry) { return entry.second.member.node == node; };
  const auto it = std::ranges::find_if(followers_, on_node);
  return it == followers_.end() ? nullptr : &it->second.progress;
}

// Whether the log still has the entries that the follower needs.
bool Followers::IsInLog(const Progress& progress) const {
  return progress.needs_after() + 1 >= log_.entries().first();
}

// The leader counts too: after a crash it lacks what was committed without its own disk.
Index Followers::NeededAfter() const {
  Index after = std::min(log_.commit(), log_.durability().durable());
  for (const auto& [member, one] : followers_) {
    if (IsInLog(one.progress)) after = std::min(after, one.progress.needs_after());
  }
  return after;
}

std::optional<Index> Followers::PinnedAfter(Instant now) const {
  std::optional<Index> after;
  if (IsBroken(Rule::kRaftTransferPinsNothing)) return after;
  for (const auto& [member, one] : followers_) {
    if (!one.progress.IsPinned(now) || !IsInLog(one.progress)) continue;
    after = std::min(after.value_or(log_.last()), one.progress.needs_after());
  }
  return after;
}

void Followers::SendAll() {
  if (!std::exchange(wants_to_send_, false)) return;
  for (auto& [member, one] : followers_) SendTo(one);
}

void Followers::SendTo(Follower& one) {
  if (std::exchange(one.install, false) && one.progress.snapshot().has_value()) {
    one.progress.InstallSent(round_);
    Send(one.member, InstallRequest{*one.progress.snapshot()});
  }
  while (SendNext(one)) {
  }
}

// Sends the follower its next append, and returns whether more may follow. A follower that is held
// back for lack of disk space gets only empty appends. A probe reads nothing from the disk, because
// it may be rejected.
bool Followers::SendNext(Follower& one) {
  const EntryLog& log = log_.entries();
  Progress& progress = one.progress;
  if (progress.mode() == Progress::Mode::kSnapshot) return false;
  if (progress.next() < log.first()) {
    if (one.held || progress.is_paused()) return false;
    if (progress.lacks_next()) {
      progress.BeginSnapshot();
      snapshots_.push_back({one.member});
      return false;
    }
    progress.ProbeAt(log.last() + 1);
  }
  if (std::exchange(one.confirm, false)) SendEntries(one, {});
  const bool nothing_new = one.held || progress.next() > log.last();
  if (nothing_new && progress.mode() == Progress::Mode::kReplicate) return false;
  if (!progress.CanSend(options_.max_inflight_bytes)) return false;
  const bool is_on_disk = !nothing_new && !log.IsCached(progress.next());
  if (is_on_disk && progress.mode() == Progress::Mode::kReplicate) {
    progress.BeginFetch();
    fetches_.push_back({.follower = one.member.id,
                        .from = progress.next(),
                        .to = log.cached_from() - 1,
                        .max_bytes = options_.max_append_bytes});
    return false;
  }
  SendEntries(one, nothing_new || is_on_disk
                       ? std::vector<storage::LogEntry>{}
                       : log.Slice(progress.next(), options_.max_append_bytes));
  return true;
}

void Followers::SendEntries(Follower& one, std::vector<storage::LogEntry> entries) {
  const Index previous = one.progress.next() - 1;
  const std::optional<Term> previous_term = log_.entries().TermAt(previous);
  KVD_CHECK(previous_term.has_value(), "what is sent follows an entry of the log");
  const uint64_t bytes = std::accumulate(
      entries.begin(), entries.end(), uint64_t{0},
      [](uint64_t sum, const storage::LogEntry& entry) { return sum + BytesOf(entry); });
  one.progress.Sent(previous + entries.size(), bytes, round_);
  Send(one.member, AppendRequest{.previous_index = previous,
                                 .previous_term = *previous_term,
                                 .commit = log_.commit(),
                                 .entries = std::move(entries)});
}

void Followers::Send(const ReplicaDescriptor& to, decltype(Message::body) body) {
  outbox_.Put(
      {to.node, {.from = options_.self.id, .to = to.id, .term = term_, .body = std::move(body)}});
}

std::optional<Message> Followers::BeatFor(NodeId node, bool is_current) {
  const auto on_node = [node](const auto& entry) { return entry.second.member.node == node; };
  const auto it = std::ranges::find_if(followers_, on_node);
  if (it == followers_.end()) return std::nullopt;
  Progress& progress = it->second.progress;
  const Index known = std::min(log_.commit(), progress.match());
  progress.BeatSent(++round_, known);
  const Beat beat{.commit = known,
                  .round = round_,
                  .current = is_current && progress.match() >= log_.commit(),
                  .needed_after = NeededAfter()};
  return Message{.from = options_.self.id, .to = it->first, .term = term_, .body = beat};
}

bool Followers::OnAppendReply(const AppendReply& reply, ReplicaId from, Instant now) {
  const auto it = followers_.find(from);
  if (it == followers_.end()) return false;
  Progress& progress = it->second.progress;
  const EntryLog& log = log_.entries();
  if (reply.accepted && reply.index > log.last()) return false;
  progress.Heard(now);
  WantToSend();
  if (!reply.accepted) {
    const Position agreed = log.LastWithin({reply.hint_index, reply.hint_term});
    progress.Rejected(reply.index, IsBroken(Rule::kRaftSnapshotWithoutProbe) ? 0 : agreed.index);
    return false;
  }
  if (progress.Accepted(reply.index, log.first()) && progress.IsPinned(now)) {
    progress.next() > log_.commit() ? progress.Unpin() : progress.RenewPin(now);
  }
  return true;
}

bool Followers::OnBeatReply(const BeatReply& reply, ReplicaId from, Instant now) {
  const auto it = followers_.find(from);
  if (it == followers_.end() || reply.round > round_) return false;
  Follower& one = it->second;
  one.progress.Heard(now);
  switch (one.progress.BeatAnswered(reply.round, reply.last)) {
    case Progress::Repair::kNone:
      break;
    case Progress::Repair::kSend:
      WantToSend();
      break;
    case Progress::Repair::kConfirm:
      one.confirm = true;
      WantToSend();
      break;
    case Progress::Repair::kInstallAgain:
      one.install = true;
      WantToSend();
      break;
  }
  return true;
}

void Followers::OnLinkDown(NodeId node) {
  for (auto& [member, one] : followers_) {
    if (one.member.node == node) one.progress.LinkDown(round_);
  }
}

bool Followers::HoldBack(NodeId node, bool held) {
  const auto on_node = [node](const auto& entry) { return entry.second.member.node == node; };
  const auto it = std::ranges::find_if(followers_, on_node);
  if (it == followers_.end() || it->second.held == held) return false;
  it->second.held = held;
  if (held) OnSnapshotSent(it->first, std::nullopt);
  WantToSend();
  return true;
}

void Followers::OnFetched(ReplicaId follower, std::vector<storage::LogEntry> entries) {
  const auto it = followers_.find(follower);
  if (it == followers_.end() || !it->second.progress.fetching()) return;
  Progress& progress = it->second.progress;
  progress.EndFetch();
  WantToSend();
  if (progress.mode() != Progress::Mode::kReplicate) return;
  if (entries.empty()) return progress.Pause(round_);
  if (it->second.held) return;
  // Discard the fetched entries if the follower's next index or the log changed during the read.
  const EntryLog& log = log_.entries();
  if (progress.next() < log.first() || !progress.CanSend(options_.max_inflight_bytes)) return;
  Index index = progress.next();
  for (const storage::LogEntry& entry : entries) {
    if (entry.index != index || log.TermAt(index) != entry.term) return;
    ++index;
  }
  SendEntries(it->second, std::move(entries));
}

void Followers::OnSnapshotAdvanced(ReplicaId follower, uint64_t bytes, Instant now) {
  const auto it = followers_.find(follower);
  if (it == followers_.end() || it->second.progress.mode() != Progress::Mode::kSnapshot) return;
  it->second.progress.SnapshotAdvanced(log_.entries().applied(), bytes, now);
}

void Followers::OnSnapshotSent(ReplicaId follower, std::optional<SnapshotPoint> sent) {
  const auto it = followers_.find(follower);
  if (it == followers_.end()) return;
  Progress& progress = it->second.progress;
  if (progress.mode() != Progress::Mode::kSnapshot || progress.snapshot().has_value()) return;
  if (!sent.has_value()) return progress.SnapshotFailed(round_);
  progress.SnapshotSent(*std::move(sent), round_);
  it->second.install = true;
  WantToSend();
}

}  // namespace kvd::raft

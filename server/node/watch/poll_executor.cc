#include "server/node/watch/poll_executor.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <variant>

#include "common/check.h"
#include "common/sabotage.h"
#include "server/node/requests/refusals.h"
#include "server/node/watch/applied_through.h"
#include "server/node/watch/coarse_time.h"

namespace kvd::node {
namespace {

using Verdict = partition::History::Verdict;

constexpr Duration kShortWait = std::chrono::milliseconds(1);  // That of Toward() in lane.h.

// nullptr if none of `cursors` is of the partition.
WatchCursor* CursorOf(PartitionId partition, std::vector<WatchCursor>& cursors) {
  const auto found = std::ranges::lower_bound(cursors, partition, {}, &WatchCursor::partition);
  return found != cursors.end() && found->partition == partition ? &*found : nullptr;
}

// Where to begin among the cursors. It varies, so that one busy partition cannot fill every page.
size_t FirstTurn(const std::vector<WatchCursor>& cursors) {
  Index sum = 0;
  for (const WatchCursor& cursor : cursors) sum += cursor.index;
  constexpr uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;
  return (sum * kGoldenRatio >> 32U) % cursors.size();
}

Refusal HistoryLost(PartitionId partition, Verdict verdict) {
  const bool is_lost = verdict == Verdict::kLost;
  const std::string why =
      is_lost ? "has lost changes that the token has seen, as when a cluster is started from old "
                "copies of its data"
              : fmt::format(
                    "has changed its owner {} times since the token was made, and cannot "
                    "tell whether it has lost changes",
                    partition::History::kMaxReigns);
  return RefusalOf(Reason::kHistoryLost, partition,
                   fmt::format("partition {} {}; to follow the cluster nevertheless, begin without "
                               "a token",
                               partition.value, why),
                   {{"history", is_lost ? "lost" : "unknown"}});
}

}  // namespace

const WatchPoll& PollExecutor::PollOf(Ticket ticket) {
  return std::get<WatchPoll>(router_.table().Find(ticket)->operation);
}

// A cursor beyond the applied entries is lost only if this owner is confirmed and has caught up.
Verdict PollExecutor::Judge(const WatchCursor& cursor) const {
  const LocalReplica& replica = *replicas_->Get(cursor.partition);
  if (cursor.newest() > replica.applied()) return Verdict::kLost;
  if (IsBroken(Rule::kAnyReignCounts)) return Verdict::kSame;
  return replica.history().Judge(cursor.newest(), cursor.reign);
}

// Names the reign of a cursor that was judged the same, and may have moved up to `known_through`.
void PollExecutor::Stamp(WatchCursor& cursor, Index known_through) const {
  const LocalReplica* replica = replicas_->Get(cursor.partition);
  if (replica == nullptr || cursor.newest() > known_through) return;
  const partition::Reign reign = replica->history().At(cursor.newest());
  if (reign != partition::Reign{}) cursor.reign = reign;
}

UnixMillis PollExecutor::AsOf(const WatchQuery& query, std::span<const WatchCursor> cursors) const {
  Instant earliest = context_.now;
  for (const WatchCursor& cursor : cursors) {
    const LocalReplica* replica = replicas_->Get(cursor.partition);
    if (replica == nullptr) return 0;
    const auto through = AppliedThrough(*replica, locks_, query, context_.now);
    if (!through) return 0;
    earliest = std::min(earliest, *through);
  }
  const UnixMillis now = expiry_.Now(cursors.front().partition);
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(context_.now - earliest);
  return now - std::min<UnixMillis>(now, age.count());
}

void PollExecutor::Execute(Ticket ticket, Request& /*request*/) {
  recent_.OnPoll();
  arrived_.push_back(ticket);
  router_.table().Move(ticket, Stage::kReading, context_.now);
}

void PollExecutor::Settle() {
  while (!woken_.empty()) EndWait(woken_.extract(woken_.begin()).value());
  if (!arrived_.empty()) {
    for (const Ticket ticket : std::exchange(arrived_, {})) Begin(ticket);
  }
  for (auto at = confirming_.begin(); at != confirming_.end();) {
    at = TryServe(at->second) ? confirming_.erase(at) : std::next(at);
  }
}

void PollExecutor::Begin(Ticket ticket) {
  const WatchPoll& poll = PollOf(ticket);
  std::vector<WatchCursor> cursors;
  cursors.reserve(poll.cursors.size());
  std::ranges::copy_if(
      poll.cursors, std::back_inserter(cursors),
      [this](const WatchCursor& cursor) { return replicas_->Owns(cursor.partition); });
  if (cursors.empty()) return router_.RouteElsewhere(ticket, context_.now);
  const auto needs_confirmation = [&](const WatchCursor& cursor) {
    return Judge(cursor) != Verdict::kSame ||
           (poll.catch_up && !recent_.Covers(cursor, router_.AppliedOf(cursor.partition)));
  };
  if (poll.confirm || std::ranges::any_of(cursors, needs_confirmation)) {
    return Confirm({ticket, std::move(cursors)});
  }
  // A long wait would hold up the partitions of other owners. A short one paces its repetition.
  const bool holds_up = cursors.size() < poll.cursors.size() && poll.wait > kShortWait;
  Serve(ticket, std::move(cursors), /*may_wait=*/!holds_up && poll.wait > Duration::zero());
}

void PollExecutor::Confirm(Confirming poll) {
  const uint64_t first_id = next_read_id_;
  for (const WatchCursor& cursor : poll.cursors) {
    const raft::ReadId id{next_read_id_++};
    const bool is_asked = replicas_->Change(cursor.partition)->raft().Read(id);
    poll.confirmations.push_back({is_asked ? replicas_->Find(cursor.partition)->term() : 0});
  }
  confirming_.emplace(first_id, std::move(poll));
}

void PollExecutor::OnConfirmed(const raft::ConfirmedRead& read) {
  const auto behind = confirming_.upper_bound(read.id.value);
  if (behind == confirming_.begin()) return;
  auto& [first_id, poll] = *std::prev(behind);
  const uint64_t place = read.id.value - first_id;
  if (place < poll.confirmations.size()) poll.confirmations[place].index = read.index;
}

bool PollExecutor::TryServe(Confirming& poll) {
  const auto is_lost = [&](size_t i) {
    const PartitionId partition = poll.cursors[i].partition;
    return !replicas_->Owns(partition) ||
           replicas_->Find(partition)->term() != poll.confirmations[i].term;
  };
  const bool is_answered = router_.table().Find(poll.ticket)->answered;
  for (size_t i = 0; i < poll.cursors.size() && !is_answered; ++i) {
    const std::optional<Index>& index = poll.confirmations[i].index;
    const PartitionId partition = poll.cursors[i].partition;
    const bool is_ready = index && router_.AppliedOf(partition) >= *index &&
                          !AwaitsIntent(poll.ticket, partition, *index);
    if (!is_ready && !is_lost(i)) return false;
  }
  std::vector<WatchCursor> cursors;
  for (size_t i = 0; i < poll.cursors.size() && !is_answered; ++i) {
    if (!is_lost(i)) cursors.push_back(std::move(poll.cursors[i]));
  }
  if (cursors.empty()) {
    router_.RouteElsewhere(poll.ticket, context_.now);
  } else {
    Place(poll.ticket, std::move(cursors));
  }
  return true;
}

// Places the cursors in the logs of their partitions, whose ends are confirmed, and serves them.
void PollExecutor::Place(Ticket ticket, std::vector<WatchCursor> cursors) {
  using Phase = WatchCursor::Phase;
  for (WatchCursor& cursor : cursors) {
    const PartitionId partition = cursor.partition;
    if (const Verdict verdict = Judge(cursor); verdict != Verdict::kSame) {
      if (PollOf(ticket).strict) return router_.Finish(ticket, HistoryLost(partition, verdict));
      cursor = {partition, Phase::kRestart};
    } else if (cursor.phase == Phase::kNow) {
      cursor = {partition, Phase::kFollow, router_.AppliedOf(partition)};
    }
  }
  Serve(ticket, std::move(cursors), /*may_wait=*/false);
}

// A transaction that was acknowledged before the watch began may not be finished here yet.
bool PollExecutor::AwaitsIntent(Ticket ticket, PartitionId partition, Index confirmed) {
  const partition::Transactions& open = locks_.Of(partition);
  if (!open.has_locks() || !PollOf(ticket).confirm) return false;
  bool awaits = false;
  open.ForEachWriterIn(PollOf(ticket).query.range(), [&](std::string_view, const auto& intent) {
    awaits = awaits || intent.vote <= confirmed;
  });
  return awaits;
}

// Returns the cursor with the index of the state that the disk is to serve it from, and adds that
// state to `kept` if it is one of the poll's snapshot. If the snapshot is lost, the newest state
// serves instead, and the watcher's node sees from the cursor that it needs another snapshot.
WatchCursor PollExecutor::ForDisk(const WatchPoll& poll, WatchCursor cursor,
                                  partition::KeptStates& kept) const {
  const Index applied = router_.AppliedOf(cursor.partition);
  Index view = applied;
  auto state = poll.snapshot ? cuts_.FindOfSnapshot(*poll.snapshot, cursor.partition) : nullptr;
  if (state && state->applied().index >= cursor.newest() && state->applied().index <= applied) {
    view = state->applied().index;
    kept.emplace(cursor.partition, std::move(state));
  }
  cursor.view = std::max(cursor.view, view);
  Stamp(cursor, applied);
  return cursor;
}

void PollExecutor::Serve(Ticket ticket, std::vector<WatchCursor> cursors, bool may_wait) {
  const WatchPoll& poll = PollOf(ticket);
  WatchPage page;
  uint64_t bytes = 0;
  std::vector<WatchCursor> on_disk;
  partition::KeptStates kept;
  const size_t first = FirstTurn(cursors);
  for (size_t turn = 0; turn < cursors.size(); ++turn) {
    WatchCursor& cursor = cursors[(first + turn) % cursors.size()];
    const Index applied = router_.AppliedOf(cursor.partition);
    if (!recent_.Covers(cursor, applied)) {
      on_disk.push_back(ForDisk(poll, cursor, kept));
    } else if (!recent_.Read(poll, applied, cursor, page.events, bytes)) {
      page.behind = true;
    }
    Stamp(cursor, applied);
  }
  const bool reads = !on_disk.empty() && poll.catch_up && bytes < poll.max_bytes;
  page.behind = page.behind || (!on_disk.empty() && !reads);
  if (may_wait && !reads && !page.behind && page.events.empty())
    return Wait(ticket, std::move(cursors));
  page.as_of = AsOf(poll.query, cursors);
  page.cursors = std::move(cursors);
  if (!reads) return Answer(ticket, std::move(page));
  // A damaged node reads one partition at a time, to know which one fails.
  if (router_.damage().is_found() && on_disk.size() > 1) {
    on_disk.resize(1);
    page.behind = true;
  }
  const auto only = on_disk.size() == 1 ? std::optional(on_disk.front().partition) : std::nullopt;
  effects_.event_reads.push_back({ticket, poll.query, std::move(on_disk), poll.max_bytes - bytes,
                                  router_.table().Find(ticket)->deadline, std::move(kept)});
  reading_.emplace(ticket, Reading{std::move(page), only});
}

void PollExecutor::OnEventsRead(Ticket ticket, StatusOr<WatchPage> read) {
  KVD_CHECK(reading_.contains(ticket), "each read of events is answered once");
  auto [page, only] = std::move(reading_.extract(ticket).mapped());
  if (!read.ok()) {
    return only ? router_.OnUnread(ticket, *only, read.status())
                : router_.RouteElsewhere(ticket, context_.now);
  }
  std::ranges::move(read->events, std::back_inserter(page.events));
  for (WatchCursor& moved : read->cursors) {
    WatchCursor& cursor = *CursorOf(moved.partition, page.cursors);
    cursor = std::move(moved);
  }
  page.behind = page.behind || read->behind;
  Answer(ticket, std::move(page));
}

void PollExecutor::Answer(Ticket ticket, WatchPage page) {
  page.node = context_.self;
  page.shard = context_.shard.index;
  router_.Finish(ticket, std::move(page));
}

// The wait ends well before the deadline, which the sender has too and which a retry does not
// renew.
void PollExecutor::Wait(Ticket ticket, std::vector<WatchCursor> cursors) {
  const WatchPoll& poll = PollOf(ticket);
  const Duration left = router_.table().Find(ticket)->deadline - context_.now;
  const Duration wait = std::min(poll.wait, left * 3 / 4);
  const Instant until = Coarse(context_.now + wait, wait);
  const bool is_new = waiting_.try_emplace(ticket, Waiting{std::move(cursors), until}).second;
  KVD_CHECK(is_new, fmt::format("poll {} waits once", ticket.value));
  index_.Add(poll.query, ticket);
  timeouts_.emplace(until, ticket);
}

void PollExecutor::OnApplied(const partition::Applied& applied) {
  recent_.OnApplied(applied);
  if (waiting_.empty()) return;
  const PartitionId partition = applied.partition;
  if (!applied.events) {
    for (const auto& [until, ticket] : timeouts_) {
      NoteChange(ticket, partition, applied.outcomes.front().index);
    }
    return;
  }
  // Leads() holds until OnLeaderChanged() has ended the polls that wait for the partition.
  if (!replicas_->Owns(partition) && !replicas_->Get(partition)->Leads()) return;
  partition::EventBatch::Reader events(*applied.events);
  while (const auto event = events.Next()) {
    index_.ForEach(event->key,
                   [&](Ticket ticket) { NoteChange(ticket, partition, event->version); });
  }
}

bool PollExecutor::IsAwaited(std::string_view key) const {
  bool is_awaited = false;
  index_.ForEach(key, [&](Ticket /*poll*/) { is_awaited = true; });
  return is_awaited;
}

// Entry `index` is the first of the partition that may concern the poll.
void PollExecutor::NoteChange(Ticket ticket, PartitionId partition, Index index) {
  Waiting& poll = waiting_.at(ticket);
  WatchCursor* cursor = CursorOf(partition, poll.cursors);
  if (cursor == nullptr || std::ranges::find(poll.changed, partition) != poll.changed.end()) return;
  cursor->index = std::max(cursor->index, index - 1);
  Stamp(*cursor, index - 1);
  poll.changed.push_back(partition);
  woken_.insert(ticket);
}

void PollExecutor::OnLeaderChanged(PartitionId partition) {
  if (!replicas_->Owns(partition)) WakeAllOf(partition);
}

void PollExecutor::OnReplicaRemoved(PartitionId partition) {
  recent_.Forget(partition);
  WakeAllOf(partition);
}

void PollExecutor::WakeAllOf(PartitionId partition) {
  for (const auto& [until, ticket] : timeouts_) {
    if (CursorOf(partition, waiting_.at(ticket).cursors) != nullptr) woken_.insert(ticket);
  }
}

void PollExecutor::Advance() {
  recent_.Advance();
  for (auto at = timeouts_.begin(); at != timeouts_.end() && at->first <= context_.now; ++at) {
    woken_.insert(at->second);
  }
}

void PollExecutor::EndWait(Ticket ticket) {
  Waiting poll = std::move(waiting_.extract(ticket).mapped());
  index_.Remove(PollOf(ticket).query, ticket);
  timeouts_.erase({poll.until, ticket});
  for (WatchCursor& cursor : poll.cursors) {
    if (std::ranges::find(poll.changed, cursor.partition) != poll.changed.end()) continue;
    cursor.index = std::max(cursor.index, router_.AppliedOf(cursor.partition));
  }
  Serve(ticket, std::move(poll.cursors), /*may_wait=*/false);
}

}  // namespace kvd::node

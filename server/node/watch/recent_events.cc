#include "server/node/watch/recent_events.h"

#include <algorithm>
#include <string>

#include "common/check.h"

namespace kvd::node {
namespace {

using partition::EventBatch;

// Adds the events behind `cursor` that `poll` asks for, those of one log entry all or none. If some
// do not fit, it moves the cursor before their entry, and returns false.
bool AddEvents(const EventBatch& batch, const WatchPoll& poll, WatchCursor& cursor,
               std::vector<WatchEvent>& events, uint64_t& bytes) {
  EventBatch::Reader reader(batch);
  auto event = reader.Next();
  while (event && event->version <= cursor.index) event = reader.Next();
  while (event) {
    const Index entry = event->version;
    const size_t before = events.size();
    uint64_t after = bytes;
    for (; event && event->version == entry; event = reader.Next()) {
      const bool is_put = event->kind == WatchEvent::Kind::kPut;
      if (!(is_put ? poll.query.WantsPutOf(event->key) : poll.query.Matches(event->key))) continue;
      events.push_back({.kind = event->kind,
                        .partition = cursor.partition,
                        .version = entry,
                        .key = std::string(event->key),
                        .value = poll.query.omit_values ? SharedBytes() : batch.ValueOf(*event),
                        .expires_at = event->expires_at,
                        .has_parts = event->has_parts,
                        .change = event->change});
      after += events.back().bytes();
      const bool is_full = poll.catch_up ? bytes >= poll.max_bytes : after > poll.max_bytes;
      const bool fits_no_page = after - bytes > partition::kMaxEntryEventBytes;
      if (!is_full && !fits_no_page) continue;
      events.resize(before);
      cursor.index = entry - 1;
      if (fits_no_page) cursor.view = entry;  // The next poll reads it from the disk, in pieces.
      return false;
    }
    bytes = after;
  }
  return true;
}

}  // namespace

void RecentEvents::OnApplied(const partition::Applied& applied) {
  if (!applied.events) return Forget(applied.partition);
  const auto [at, is_new] = partitions_.try_emplace(applied.partition);
  if (is_new) at->second.after = applied.outcomes.front().index - 1;
  KVD_CHECK_OP(<, at->second.after, applied.outcomes.front().index);
  if (applied.events->empty()) return;
  at->second.runs.push_back({*applied.events, applied.outcomes.back().index, recorded_by_others_});
  bytes_ += at->second.runs.back().bytes();
  recorded_bytes_ += at->second.runs.back().bytes();
  order_.push_back(applied.partition);
  if (bytes_ + recorded_by_others_ > max_bytes_) DropBeyondLimit();
}

void RecentEvents::SetRecordedByOtherShards(uint64_t bytes) {
  if (bytes <= recorded_by_others_) return;
  recorded_by_others_ = bytes;
  DropBeyondLimit();
}

// A run stays while it fits the limit together with all newer runs, of whichever shard.
void RecentEvents::DropBeyondLimit() {
  for (; !order_.empty(); order_.pop_front()) {
    History& history = partitions_.at(order_.front());
    const Run& oldest = history.runs.front();
    if (bytes_ + recorded_by_others_ - oldest.recorded_by_others <= max_bytes_) return;
    history.after = oldest.through;
    bytes_ -= oldest.bytes();
    history.runs.pop_front();
  }
}

void RecentEvents::Forget(PartitionId partition) {
  if (partitions_.empty()) return;
  const auto history = partitions_.extract(partition);
  if (!history) return;
  for (const Run& run : history.mapped().runs) bytes_ -= run.bytes();
  std::erase(order_, partition);
}

void RecentEvents::Advance() {
  if (partitions_.empty() || is_recording()) return;
  partitions_ = {};
  order_ = {};
  bytes_ = 0;
}

bool RecentEvents::Covers(const WatchCursor& cursor, Index applied) const {
  if (cursor.phase != WatchCursor::Phase::kFollow || cursor.view > cursor.index) return false;
  if (cursor.index >= applied) return true;
  const auto found = partitions_.find(cursor.partition);
  return found != partitions_.end() && found->second.after <= cursor.index;
}

bool RecentEvents::Read(const WatchPoll& poll, Index applied, WatchCursor& cursor,
                        std::vector<WatchEvent>& events, uint64_t& bytes) const {
  if (cursor.index >= applied) return true;
  const History& history = partitions_.at(cursor.partition);
  KVD_CHECK_OP(<=, history.after, cursor.index);  // Otherwise events would be left out.
  const std::deque<Run>& runs = history.runs;
  auto run = std::ranges::upper_bound(runs, cursor.index, {}, &Run::through);
  for (; run != runs.end(); ++run) {
    if (!AddEvents(run->events, poll, cursor, events, bytes)) return false;
  }
  cursor.index = applied;
  return true;
}

}  // namespace kvd::node

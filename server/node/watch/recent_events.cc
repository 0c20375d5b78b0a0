#include "server/node/watch/recent_events.h"

#include <algorithm>
#include <span>
#include <utility>

namespace kvd::node {
namespace {

constexpr uint64_t kBytesPerRun = 128;

// Adds the events of one log entry that `poll` asks for. Returns false, and adds none, if they do
// not fit.
bool AddEntry(std::span<const WatchEvent> entry, const WatchPoll& poll,
              std::vector<WatchEvent>& events, uint64_t& bytes) {
  const size_t before = events.size();
  uint64_t after = bytes;
  for (const WatchEvent& event : entry) {
    if (!poll.query.Matches(event.key)) continue;
    WatchEvent& added = events.emplace_back(event);
    if (poll.query.omit_values) added.value = {};
    after += added.bytes();
  }
  if (after > bytes && (poll.catch_up ? bytes >= poll.max_bytes : after > poll.max_bytes)) {
    events.resize(before);
    return false;
  }
  bytes = after;
  return true;
}

}  // namespace

void RecentEvents::OnApplied(const partition::Applied& applied) {
  if (!applied.events) return Forget(applied.partition);
  const auto [at, is_new] = partitions_.try_emplace(applied.partition);
  if (is_new) at->second.after = applied.outcomes.front().index - 1;
  if (applied.events->empty()) return;
  Run run{applied.events, applied.outcomes.back().index, kBytesPerRun};
  for (const WatchEvent& event : *run.events) run.bytes += event.bytes();
  bytes_ += run.bytes;
  at->second.runs.push_back(std::move(run));
  order_.push_back(applied.partition);
  while (bytes_ > max_bytes_) DropOldest();
}

void RecentEvents::DropOldest() {
  History& history = partitions_.at(order_.front());
  order_.pop_front();
  history.after = history.runs.front().through;
  bytes_ -= history.runs.front().bytes;
  history.runs.pop_front();
}

void RecentEvents::Forget(PartitionId partition) {
  if (partitions_.empty()) return;
  const auto history = partitions_.extract(partition);
  if (!history) return;
  for (const Run& run : history.mapped().runs) bytes_ -= run.bytes;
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
  const std::deque<Run>& runs = partitions_.at(cursor.partition).runs;
  auto run = std::ranges::upper_bound(runs, cursor.index, {}, &Run::through);
  for (; run != runs.end(); ++run) {
    auto first = std::ranges::upper_bound(*run->events, cursor.index, {}, &WatchEvent::version);
    while (first != run->events->end()) {
      const Index entry = first->version;
      const auto last = std::find_if(first, run->events->end(), [entry](const WatchEvent& event) {
        return event.version != entry;
      });
      if (!AddEntry({first, last}, poll, events, bytes)) {
        cursor.index = entry - 1;
        return false;
      }
      first = last;
    }
  }
  cursor.index = applied;
  return true;
}

}  // namespace kvd::node

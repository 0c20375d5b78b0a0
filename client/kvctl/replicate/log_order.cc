#include "client/kvctl/replicate/log_order.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/event_log.h"
#include "common/key_placement.h"

namespace kvd::kvctl {
namespace {

// `changes` are the events of one log in ascending order. `counter` may be null.
void SortChangesOfLog(WriteOrder::Changes& changes, const KeyChanges::value_type* counter) {
  const auto last = counter == nullptr ? std::nullopt : CounterOf(counter->second);
  const auto is_deletion = [](const auto* change) { return !change->second.value; };
  const auto is_within = [&](const auto* change) {
    return !last || !is_deletion(change) || ParseEventKey(change->first)->position <= *last;
  };
  const auto beyond = std::stable_partition(changes.begin(), changes.end(), is_within);
  std::stable_partition(changes.begin(), beyond, is_deletion);
  std::reverse(beyond, changes.end());
  if (counter != nullptr) changes.insert(beyond, counter);
}

}  // namespace

std::optional<std::string_view> LogOfEventKey(std::string_view key) {
  const auto event = ParseEventKey(key);
  if (!event || !KeyTagOf(event->log)) return std::nullopt;
  return event->log;
}

std::optional<uint64_t> CounterOf(const KeyChange& change) {
  return change.value ? ParseEventCounter(*change.value) : std::nullopt;
}

WriteOrder OrderOfWrites(const KeyChanges& changes) {
  WriteOrder order;
  std::map<std::string_view, const KeyChanges::value_type*> counters;
  // A counter sorts before its events, so in descending order its log is known when it comes.
  for (auto change = changes.rbegin(); change != changes.rend(); ++change) {
    if (change->second.has_parts) continue;
    if (order.logs.contains(change->first)) {
      counters[change->first] = &*change;
    } else if (const auto log = LogOfEventKey(change->first)) {
      order.logs[*log].push_back(&*change);
    } else {
      order.unordered.push_back(&*change);
    }
  }
  std::ranges::reverse(order.unordered);
  for (auto& [log, of_log] : order.logs) {
    std::ranges::reverse(of_log);
    SortChangesOfLog(of_log, counters[log]);
  }
  return order;
}

void CounterDelay::Survey(const KeyChanges& piece) {
  ++surveyed_;
  for (const auto& [key, change] : piece) {
    if (const auto log = LogOfEventKey(key)) last_piece_[std::string(*log)] = surveyed_;
  }
}

void CounterDelay::Rearrange(KeyChanges& piece) {
  ++rearranged_;
  KeyChanges due;
  for (auto next = piece.begin(); next != piece.end();) {
    const auto change = next++;
    const auto log = LogOfEventKey(change->first);
    if (log && last_piece_.find(*log)->second == rearranged_) {
      due.insert(delayed_.extract(std::string(*log)));
    }
    const auto last = last_piece_.find(change->first);
    if (last == last_piece_.end() || last->second <= rearranged_) continue;
    delayed_.erase(change->first);
    delayed_.insert(piece.extract(change));
  }
  piece.merge(due);  // A counter that this piece has itself is newer, and stays.
}

}  // namespace kvd::kvctl

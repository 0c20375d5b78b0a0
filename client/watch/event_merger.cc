#include "client/watch/event_merger.h"

#include <string_view>
#include <unordered_map>
#include <utility>

namespace kvd::client {
namespace {

// Returns which events have a later one of their key, and marks those later ones as merged.
std::vector<bool> MarkReplacedEvents(std::vector<WatchEvent>& events) {
  std::vector<bool> is_replaced(events.size());
  std::unordered_map<std::string_view, size_t> latest;
  for (size_t i = 0; i < events.size(); ++i) {
    if (events[i].kind == WatchEvent::Kind::kRestart) continue;
    const auto [entry, is_first] = latest.try_emplace(events[i].key, i);
    if (is_first) continue;
    is_replaced[std::exchange(entry->second, i)] = true;
    events[i].catching_up = true;
    events[i].renewal = false;
  }
  return is_replaced;
}

}  // namespace

void EventMerger::MergeIfLarge(std::vector<WatchEvent>& events) {
  CountNew(events);
  if (bytes_ <= kThresholdBytes || bytes_ <= 2 * bytes_after_merge_) return;
  const std::vector<bool> is_replaced = MarkReplacedEvents(events);
  std::vector<WatchEvent> kept;
  for (size_t i = 0; i < events.size(); ++i) {
    if (!is_replaced[i]) kept.push_back(std::move(events[i]));
  }
  events = std::move(kept);
  counted_events_ = bytes_ = 0;
  CountNew(events);
  bytes_after_merge_ = bytes_;
}

void EventMerger::CountNew(const std::vector<WatchEvent>& events) {
  for (; counted_events_ < events.size(); ++counted_events_) {
    const WatchEvent& event = events[counted_events_];
    bytes_ += event.key.size() + event.value.size() + event.root.size();
  }
}

}  // namespace kvd::client

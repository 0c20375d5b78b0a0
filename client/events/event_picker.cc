#include "client/events/event_picker.h"

#include <algorithm>

#include "common/event_log.h"

namespace kvd::client {

EventPicker::Picked EventPicker::Pick(WatchUpdate update, uint64_t position) {
  bool has_restart = false;
  const WatchEvent* change = nullptr;  // The last event of the counter.
  for (const WatchEvent& event : update.events) {
    if (event.kind == WatchEvent::Kind::kRestart) {
      has_restart = true;
    } else if (event.key == log_) {
      change = &event;
    }
  }
  // The first state and a restart say that the counter is absent by not mentioning it.
  const bool is_absent = has_restart || (!counter_ && update.caught_up);
  if (change == nullptr && !is_absent) return {};

  const bool exists = change != nullptr && change->kind == WatchEvent::Kind::kPut;
  const std::optional<uint64_t> counter =
      exists ? ParseEventCounter(change->value) : std::optional<uint64_t>(0);
  // A merged event may hide that the counter had reached the position before it fell.
  const bool is_merged = change != nullptr && change->catching_up;
  const uint64_t previous = std::max(counter_.value_or(position), is_merged ? position : 0);
  counter_ = counter.value_or(previous);
  if (!counter || *counter < previous || has_restart) return {.needs_pages = true};

  Picked picked{.events = EventsOf(update, position, *counter)};
  picked.needs_pages = *counter > position + picked.events.size();
  return picked;
}

std::vector<Event> EventPicker::EventsOf(WatchUpdate& update, uint64_t position,
                                         uint64_t counter) const {
  std::vector<Event> events;
  for (WatchEvent& event : update.events) {
    if (event.kind != WatchEvent::Kind::kPut || event.has_parts) continue;
    const uint64_t at = EventPositionOf(event.key, log_).value_or(0);
    if (at > position && at <= counter) events.push_back({at, std::move(event.value)});
  }
  // A watch promises no order among the keys of one write.
  if (!std::ranges::is_sorted(events, {}, &Event::position)) {
    std::ranges::stable_sort(events, {}, &Event::position);
  }
  size_t consecutive = 0;
  while (consecutive < events.size() &&
         events[consecutive].position == position + consecutive + 1) {
    ++consecutive;
  }
  events.resize(consecutive);
  return events;
}

}  // namespace kvd::client

// Picks the next events of a log out of the updates of a watch of its counter, and decides when the
// follower must read pages instead. A watch may merge changes and leave events out, so only the
// pages can say that an event is lost. The rules are in proto/README.md, under "Event logs".
//
// Pure. Threading: a value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/event_log.h"
#include "client/watch.h"

namespace kvd::client {

class EventPicker {
 public:
  struct Picked {
    std::vector<Event> events{};  // They continue the position without a gap.
    bool needs_pages = false;     // The follower must read pages behind these events.
  };

  explicit EventPicker(std::string log) : log_(std::move(log)) {}

  // `position` is that of the last event that the follower has.
  [[nodiscard]] Picked Pick(WatchUpdate update, uint64_t position);

 private:
  // Returns the consecutive events of `update` behind `position`, up to `counter`.
  [[nodiscard]] std::vector<Event> EventsOf(WatchUpdate& update, uint64_t position,
                                            uint64_t counter) const;

  std::string log_;
  std::optional<uint64_t> counter_;  // As of the previous update. Unset until the watch reports it.
};

}  // namespace kvd::client

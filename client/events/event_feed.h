// The source of an EventFollower. It reads pages until it has reached the end of the log, and then
// takes new events from a watch, which saves a round trip for each of them.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/event_log.h"
#include "client/events/event_pages.h"
#include "client/events/event_picker.h"
#include "client/watch/watch_session.h"

namespace kvd::client {

class EventFeed {
 public:
  EventFeed(const std::shared_ptr<Core>& core, const std::string& log,
            const FollowOptions& options);

  // Returns the next events, or none at `until`. Fails as WatchSession::Next() does.
  Result<std::vector<Event>> Next(Deadline until);

 private:
  // Each makes one step, and may return no events before `until`.
  Result<std::vector<Event>> FromPages(Deadline until);
  Result<std::vector<Event>> FromWatch(Deadline until);

  // Returns the error to report, or nullopt to read again after a pause.
  [[nodiscard]] std::optional<Error> OnFailedRead(const Error& error);

  const std::shared_ptr<Core> core_;
  const Duration timeout_;  // How long an outage lasts before it is reported. Zero: for ever.
  Duration page_timeout_;
  EventPages pages_;
  WatchSession watch_;
  EventPicker picker_;
  uint64_t position_ = 0;  // Of the last event that was returned or passed over.

  std::optional<Deadline> waiting_since_;  // When the wait for the current page began.
  WatchBackoff backoff_;
  Deadline read_at_ = {};
  bool has_warned_ = false;
};

}  // namespace kvd::client

// Reads an event log: the events that exist now with an EventIterator, or also all later ones with
// an EventFollower. To write a log, see Client::Append(), Transaction::Append() and Client::Trim().
//
//   kvd::client::EventFollower orders(*client, "{orders}/events", {.after = saved});
//   while (true) {
//     const auto event = orders.Next();
//     if (event.ok()) {
//       Handle(event->position, event->value);
//     } else if (!IsOutage(event.error())) {
//       return Complain(event.error());
//     }
//   }
//
// A reader gets every event after its position, in order, and never skips one. If the next event
// was trimmed or has expired, or if the log ends before the reader's position, the call is refused
// with HISTORY_LOST: see NextPosition(). After any error, the next call asks for the same event.
//
// Both classes share the connections of a Client, and may outlive that Client.
//
// Threading: confined to one thread at a time. A background thread reads one page ahead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/result.h"
#include "common/clock.h"

namespace kvd::client {

struct Event {
  uint64_t position = 0;  // The first event of a log has the position 1.
  std::string value{};

  friend bool operator==(const Event&, const Event&) = default;
};

// Returns the position at which a reader can go on after HISTORY_LOST: give `after` one less.
// Returns nullopt for any other error.
[[nodiscard]] std::optional<uint64_t> NextPosition(const Error& error);

struct EventOptions {
  // The position of the last event that the program has. 0 asks for the first event ever. If this
  // is unset, the reader begins with the oldest event that exists.
  std::optional<uint64_t> after{};

  uint64_t limit = UINT64_MAX;        // The iterator ends after this many events. At least 1.
  std::optional<Duration> timeout{};  // The time limit for fetching one page.
};

class EventPages;

// Reads the events that the log has when the first page is read.
class EventIterator {
 public:
  // Sends no request yet.
  EventIterator(const Client& client, std::string log, EventOptions options = {});

  EventIterator(EventIterator&&) noexcept;
  EventIterator& operator=(EventIterator&&) noexcept;
  ~EventIterator();

  // Returns the next event, or nullopt at the end.
  Result<std::optional<Event>> Next();

 private:
  std::unique_ptr<EventPages> pages_;
  std::vector<Event> page_;
  size_t taken_ = 0;  // How many events of `page_` were returned.
};

struct FollowOptions {
  std::optional<uint64_t> after{};  // As in EventOptions.

  // How long an outage lasts before Next() reports it, as in WatchOptions.
  std::optional<Duration> timeout{};
};

class EventFeed;

// Reads the events of a log, and waits for new ones. It follows a failover by itself. A follower
// that waits costs the nodes one idle watch.
class EventFollower {
 public:
  // Sends no request yet.
  EventFollower(const Client& client, const std::string& log, FollowOptions options = {});

  EventFollower(EventFollower&&) noexcept;
  EventFollower& operator=(EventFollower&&) noexcept;
  ~EventFollower();

  // Waits for the next event. It fails as Watcher::Next() does, so IsOutage() says whether another
  // call is worth while.
  Result<Event> Next();

  // Like Next(), but returns nullopt after `wait`. Connecting may take up to two seconds longer.
  Result<std::optional<Event>> NextWithin(Duration wait);

  // How many events have arrived and were not returned yet. Next() returns them without waiting.
  [[nodiscard]] size_t buffered() const { return events_.size() - taken_; }

 private:
  std::unique_ptr<EventFeed> feed_;
  std::vector<Event> events_;
  size_t taken_ = 0;  // How many of `events_` were returned.
};

}  // namespace kvd::client

#include "client/event_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/numbers.h"
#include "client/events/event_feed.h"
#include "client/events/event_pages.h"
#include "client/net/fork.h"

namespace kvd::client {

std::optional<uint64_t> NextPosition(const Error& error) {
  const auto field = error.metadata.find("next_position");
  uint64_t position = 0;
  if (error.reason != Reason::kHistoryLost || field == error.metadata.end() ||
      !absl::SimpleAtoi(field->second, &position)) {
    return std::nullopt;
  }
  return position;
}

EventIterator::EventIterator(const Client& client, std::string log, EventOptions options)
    : pages_(std::make_unique<EventPages>(client.core_, std::move(log), options,
                                          EventPages::End::kOfFirstPage)) {}
EventIterator::EventIterator(EventIterator&&) noexcept = default;
EventIterator& EventIterator::operator=(EventIterator&&) noexcept = default;
EventIterator::~EventIterator() {
  LeakInForkedChild(pages_);
}

Result<std::optional<Event>> EventIterator::Next() {
  while (taken_ == page_.size()) {
    if (pages_->is_at_end()) return std::optional<Event>();
    auto page = pages_->Next(Deadline::max());
    if (!page.ok()) return page.error();
    page_ = *std::move(page);
    taken_ = 0;
  }
  return std::optional(std::move(page_[taken_++]));
}

EventFollower::EventFollower(const Client& client, const std::string& log, FollowOptions options)
    : feed_(std::make_unique<EventFeed>(client.core_, log, options)) {}
EventFollower::EventFollower(EventFollower&&) noexcept = default;
EventFollower& EventFollower::operator=(EventFollower&&) noexcept = default;
EventFollower::~EventFollower() {
  LeakInForkedChild(feed_);
}

Result<Event> EventFollower::Next() {
  auto next = NextWithin(Duration::max());
  if (!next.ok()) return next.error();
  return **std::move(next);
}

Result<std::optional<Event>> EventFollower::NextWithin(Duration wait) {
  if (buffered() == 0) {
    const Deadline now = std::chrono::steady_clock::now();
    auto events = feed_->Next(now + std::clamp(wait, Duration::zero(), Deadline::max() - now));
    if (!events.ok()) return events.error();
    events_ = *std::move(events);
    taken_ = 0;
    if (events_.empty()) return std::optional<Event>();
  }
  return std::optional(std::move(events_[taken_++]));
}

}  // namespace kvd::client

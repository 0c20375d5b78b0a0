#include "client/events/event_feed.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "client/core/core.h"
#include "client/transport/warning.h"

namespace kvd::client {
namespace {

constexpr Duration kSlowEventPageTimeout = std::chrono::seconds(5);

// A read needs a limit even if the follower has none, or else it could not shrink its pages.
Duration TimeoutOfEventPage(Duration outage_timeout) {
  return outage_timeout == Duration::zero() ? kSlowEventPageTimeout : outage_timeout;
}

}  // namespace

// The watch accepts parts, because the read of a page then explains what is wrong with the log.
EventFeed::EventFeed(const std::shared_ptr<Core>& core, const std::string& log,
                     const FollowOptions& options)
    : core_(core),
      timeout_(options.timeout.value_or(core->timeout())),
      page_timeout_(TimeoutOfEventPage(timeout_)),
      pages_(core, log, {.after = options.after, .timeout = page_timeout_},
             EventPages::End::kOfLatestPage),
      watch_(core->PoolForWatch(), {.key = log}, {.restarts = true}, timeout_,
             /*accepts_parts=*/true),
      picker_(log) {
  watch_.IncludeEvents();
}

Result<std::vector<Event>> EventFeed::Next(Deadline until) {
  while (true) {
    auto events = pages_.is_at_end() ? FromWatch(until) : FromPages(until);
    if (!events.ok() || !events->empty() || std::chrono::steady_clock::now() >= until) {
      return events;
    }
  }
}

Result<std::vector<Event>> EventFeed::FromPages(Deadline until) {
  std::this_thread::sleep_until(std::min(read_at_, until));
  const Deadline now = std::chrono::steady_clock::now();
  if (now < read_at_) return std::vector<Event>();
  if (!waiting_since_) waiting_since_ = now;
  auto events = pages_.Next(until);
  if (!events.ok()) {
    if (auto error = OnFailedRead(events.error())) return *std::move(error);
    return std::vector<Event>();
  }
  if (!events->empty() || pages_.is_at_end()) {
    position_ = pages_.position();
    waiting_since_.reset();
    backoff_.Reset();
  }
  if (pages_.is_at_end()) {
    page_timeout_ = TimeoutOfEventPage(timeout_);
    pages_.set_timeout(page_timeout_);
  }
  return events;
}

Result<std::vector<Event>> EventFeed::FromWatch(Deadline until) {
  auto update = watch_.Next(until);
  if (!update.ok()) return update.error();
  if (!*update) return std::vector<Event>();
  EventPicker::Picked picked = picker_.Pick(**std::move(update), position_);
  position_ += picked.events.size();
  if (picked.needs_pages) pages_.ResumeAfter(position_);
  return std::move(picked.events);
}

std::optional<Error> EventFeed::OnFailedRead(const Error& error) {
  const Deadline now = std::chrono::steady_clock::now();
  // A program that wants to hear of outages early may allow less time than one round trip takes.
  if (error.kind == ErrorKind::kTimedOut && page_timeout_ < kSlowEventPageTimeout) {
    page_timeout_ = std::min(2 * page_timeout_, kSlowEventPageTimeout);
    pages_.set_timeout(page_timeout_);
  }
  if (MayPassForWatch(error)) {
    read_at_ = now + backoff_.NextPause();
    if (timeout_ == Duration::zero()) {
      if (!core_->has_connected() && !std::exchange(has_warned_, true)) {
        WarnNeverReached("the follower of an event log", error);
      }
      return std::nullopt;
    }
    // A read gives up when the rest of its time is shorter than a pause between its attempts.
    if (now + Retry::kLongestPause - waiting_since_.value_or(now) < timeout_) return std::nullopt;
  }
  waiting_since_.reset();
  return error;
}

}  // namespace kvd::client

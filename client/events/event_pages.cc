#include "client/events/event_pages.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/codec/translate.h"
#include "client/core/core.h"
#include "client/net/fork.h"

namespace kvd::client {
namespace {

// On a slow link the largest page would never arrive in time. Pages therefore shrink after a
// failure, and grow only while they are quick.
constexpr uint32_t kLeastEventPageBytes = uint32_t{64} << 10U;
constexpr Duration kQuickEventPage = std::chrono::milliseconds(500);

}  // namespace

EventPages::EventPages(std::shared_ptr<Core> core, std::string log, const EventOptions& options,
                       End end)
    : core_(std::move(core)),
      log_(std::move(log)),
      timeout_(options.timeout),
      end_(end),
      after_(options.after),
      left_(options.limit) {}

EventPages::~EventPages() {
  stop_.request_stop();
}

Result<std::vector<Event>> EventPages::Next(Deadline until) {
  if (IsForkedChild()) return ForkError();
  const bool may_block = until == Deadline::max();
  if (!ahead_.valid()) {
    if (may_block) return Take(core_->Execute<EventPage>(NextRequest()));
    ReadAhead();
  }
  if (!may_block && ahead_.wait_until(until) != std::future_status::ready) {
    return std::vector<Event>();
  }
  return Take(ahead_.get());
}

void EventPages::ResumeAfter(uint64_t position) {
  after_ = position;
  last_.reset();
}

Result<Op> EventPages::NextRequest() const {
  uint64_t limit = std::min<uint64_t>(left_, kMaxPageEntries);
  if (last_ && end_ == End::kOfFirstPage) limit = std::min(limit, *last_ - position());
  return Op::ReadEvents(log_, after_, static_cast<uint32_t>(limit), page_bytes_, {timeout_});
}

void EventPages::ReadAhead() {
  Result<Op> request = NextRequest();
  if (request.ok()) request->context = core_->CurrentContext();
  ahead_ = std::async(std::launch::async, [this, request = std::move(request)] {
    return core_->Execute<EventPage>(request, stop_.get_token());
  });
}

Result<std::vector<Event>> EventPages::Take(Result<EventPage> page) {
  if (!page.ok()) {
    page_bytes_ = std::max(page_bytes_ / 4, kLeastEventPageBytes);
    return BlameOldNode(page.error());
  }
  page_bytes_ = page->took <= kQuickEventPage ? std::min(2 * page_bytes_, kMaxPageBytes)
                                              : std::min(page_bytes_, kFirstPageBytes);
  after_ = page->events.empty() ? page->last : page->events.back().position;
  left_ -= page->events.size();
  if (!last_ || end_ == End::kOfLatestPage || page->events.empty()) last_ = page->last;
  if (!is_at_end()) ReadAhead();
  return std::move(page->events);
}

}  // namespace kvd::client

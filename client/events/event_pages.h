// Reads the events of a log page by page. It asks for the next page as soon as it has handed out
// one, so the nodes work while the program does, and the memory is bounded by two pages.
//
// Threading: confined to one thread at a time. A page that is read ahead has a thread of its own.
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/codec/decode.h"
#include "client/event_log.h"
#include "client/net/resolve.h"

namespace kvd::client {

class EventPages {
 public:
  // Each page reports the last position of the log. This selects the one at which reading ends.
  enum class End : uint8_t { kOfFirstPage, kOfLatestPage };

  EventPages(std::shared_ptr<Core> core, std::string log, const EventOptions& options, End end);

  // Cancels the call in progress.
  ~EventPages();
  EventPages(const EventPages&) = delete;
  EventPages& operator=(const EventPages&) = delete;

  // Returns the events of the next page. There are none if the log has no further event, or if
  // `until` comes first. After an error, the next call asks for the same page.
  // REQUIRES: !is_at_end().
  Result<std::vector<Event>> Next(Deadline until);

  // Reads on behind `position`, up to the end that the log has then. REQUIRES: is_at_end().
  void ResumeAfter(uint64_t position);

  // Sets the time limit of the pages that are asked for from now on.
  void set_timeout(Duration timeout) { timeout_ = timeout; }

  [[nodiscard]] bool is_at_end() const { return last_ && (left_ == 0 || position() >= *last_); }

  // The position of the last event that was handed out or passed over.
  [[nodiscard]] uint64_t position() const { return after_.value_or(0); }

 private:
  static constexpr uint32_t kFirstPageBytes = uint32_t{1} << 20U;

  [[nodiscard]] Result<Op> NextRequest() const;
  void ReadAhead();
  Result<std::vector<Event>> Take(Result<EventPage> page);

  const std::shared_ptr<Core> core_;
  const std::string log_;
  std::optional<Duration> timeout_;
  const End end_;
  std::optional<uint64_t> after_;
  uint64_t left_;                 // How many more events the program wants.
  std::optional<uint64_t> last_;  // Where reading ends. Unknown until a page has arrived.
  uint32_t page_bytes_ = kFirstPageBytes;
  std::stop_source stop_;
  std::future<Result<EventPage>> ahead_;  // It comes last, because its destructor waits.
};

}  // namespace kvd::client

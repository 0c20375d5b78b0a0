#include "server/node/event_log/event_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/event_log.h"
#include "common/sabotage.h"
#include "server/node/requests/refusals.h"

namespace kvd::node {
namespace {

Refusal HistoryLost(std::string message, uint64_t next, uint64_t last) {
  return {.reason = Reason::kHistoryLost,
          .message = std::move(message),
          .metadata = {{"next_position", fmt::to_string(next)},
                       {"last_position", fmt::to_string(last)}}};
}

Refusal EventsAreGone(const EventLogRead& read, uint64_t next, uint64_t last) {
  const uint64_t first = read.after.value_or(0) + 1;
  const std::string lost = first + 1 == next ? fmt::format("event {}", first)
                                             : fmt::format("events {} to {}", first, next - 1);
  return HistoryLost(fmt::format("the event log {} no longer has {}, because of a trim, a deletion "
                                 "or expiry; to go on despite that loss, read after position {}",
                                 Quoted(read.log), lost, next - 1),
                     next, last);
}

Refusal LogEndsBefore(const EventLogRead& read, uint64_t last) {
  return HistoryLost(
      fmt::format("the event log {} ends at position {}, before the reader's position {}; check "
                  "the name. If the log was deleted or restored from a backup, reset the reader",
                  Quoted(read.log), last, read.after.value_or(0)),
      last + 1, last);
}

Refusal EventHasParts(std::string_view key) {
  return BadRequest("event",
                    fmt::format("key {} is an event, but a Redis client has replaced it by "
                                "a large value; delete the key, or read after it",
                                Quoted(key)));
}

// The lowest position whose key is not below `key`.
uint64_t FirstPositionFrom(std::string_view log, std::string_view key) {
  uint64_t low = 1;
  for (uint64_t high = kMaxEventPosition; low < high;) {
    const uint64_t middle = low + (high - low) / 2;
    if (EventKey(log, middle) < key) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

}  // namespace

template <typename Done>
void EventLogs::Send(Ticket ticket, Operation operation, Done done) {
  auto on_result = [this, ticket, done = std::move(done)](Result&& result) {
    if (!std::holds_alternative<Refusal>(result)) return done(std::move(result));
    shard_.router.Finish(ticket, std::move(result));
  };
  shard_.subrequests.Send(std::move(operation), shard_.RequestOf(ticket).deadline,
                          std::move(on_result));
}

template <typename Done>
void EventLogs::SendScan(Ticket ticket, const ScanRequest& scan, Done done) {
  auto made = MakeScan(scan);
  if (auto* refusal = std::get_if<Refusal>(&made)) {
    return shard_.router.Finish(ticket, std::move(*refusal));
  }
  Send(ticket, std::get<Scan>(std::move(made)),
       [done = std::move(done)](Result&& page) { done(std::get<ScanPage>(std::move(page))); });
}

// The subrequests time out instead of the request, because their errors name the cause.
void EventLogs::Execute(Ticket ticket, Request& request) {
  request.owner = shard_.context.self;
  shard_.router.table().Move(ticket, Stage::kReading, shard_.context.now);
  shard_.router.table().ClearDeadline(ticket);
  Send(ticket, Get{.key = std::string(KeyOf(request.operation))},
       [this, ticket](Result&& counter) { OnCounter(ticket, counter); });
}

void EventLogs::OnCounter(Ticket ticket, const Result& counter) {
  const Operation& operation = shard_.RequestOf(ticket).operation;
  const auto* found = std::get_if<Found>(&counter);
  const auto last = found != nullptr ? ParseEventCounter(found->value) : uint64_t{0};
  if (!last) {
    const partition::Decision why{.kind = partition::Decision::Kind::kBadCounter,
                                  .bytes = std::string(KeyOf(operation))};
    const bool trims = std::holds_alternative<EventLogTrim>(operation);
    return shard_.router.Finish(
        ticket, RefusalOf(*why.impossible(), shard_.RequestOf(ticket).partition, trims));
  }
  if (const auto* read = std::get_if<EventLogRead>(&operation)) {
    return BeginRead(ticket, *read, *last);
  }
  BeginTrim(ticket, std::get<EventLogTrim>(operation), *last);
}

void EventLogs::BeginRead(Ticket ticket, const EventLogRead& read, uint64_t last) {
  const uint64_t after = read.after.value_or(0);
  if (after > last) return shard_.router.Finish(ticket, LogEndsBefore(read, last));
  if (after == last) return shard_.router.Finish(ticket, EventLogPage{{}, last + 1, last});
  ReadFrom(ticket, EventRange(read.log, after + 1, last), last);
}

void EventLogs::ReadFrom(Ticket ticket, KeyRange range, uint64_t last) {
  const auto& read = std::get<EventLogRead>(shard_.RequestOf(ticket).operation);
  SendScan(ticket,
           {.start = std::move(range.start),
            .end = std::move(range.end),
            .limit = read.limit,
            .max_bytes = read.max_bytes},
           [this, ticket, last](ScanPage page) { OnEvents(ticket, std::move(page), last); });
}

void EventLogs::OnEvents(Ticket ticket, ScanPage scanned, uint64_t last) {
  const auto& read = std::get<EventLogRead>(shard_.RequestOf(ticket).operation);
  EventLogPage page{.first = last + 1, .last = last};
  page.values.reserve(scanned.entries.size());
  const std::string* large_first = nullptr;
  for (ScanEntry& entry : scanned.entries) {
    const auto position = EventPositionOf(entry.key, read.log);
    if (!position) continue;
    if (page.values.empty()) page.first = *position;
    if (page.values.empty() && entry.has_parts) large_first = &entry.key;
    if (*position != page.first + page.values.size() || entry.has_parts) break;
    page.values.push_back(std::move(entry.value));
  }
  // A scan may end its page within a long run of deleted keys.
  if (page.first > last && !scanned.next.empty()) {
    return ReadFrom(ticket, {KeyOfScanToken(scanned.next), EventRange(read.log, 1, last).end},
                    last);
  }
  if (read.after && page.first != *read.after + 1 && !IsBroken(Rule::kReaderSkipsLostEvents)) {
    return shard_.router.Finish(ticket, EventsAreGone(read, page.first, last));
  }
  if (large_first != nullptr) return shard_.router.Finish(ticket, EventHasParts(*large_first));
  shard_.router.Finish(ticket, std::move(page));
}

void EventLogs::BeginTrim(Ticket ticket, const EventLogTrim& trim, uint64_t last) {
  if (trim.through > last) {
    return shard_.router.Finish(
        ticket, BadRequest("through", fmt::format("the event log {} ends at position {}, before "
                                                  "position {}; not trimmed: check the name, and "
                                                  "give a position that a reader has reached",
                                                  Quoted(trim.log), last, trim.through)));
  }
  const uint64_t first = std::max<uint64_t>(trim.from, 1);
  if (first > trim.through) return shard_.router.Finish(ticket, EventLogTrimmed());
  KeyRange range = EventRange(trim.log, first, trim.through);
  SendScan(ticket,
           {.start = std::move(range.start),
            .end = std::move(range.end),
            .limit = kMaxTrimmed,
            .want = ScanWant::kKeys},
           [this, ticket](ScanPage page) { Delete(ticket, std::move(page)); });
}

void EventLogs::Delete(Ticket ticket, ScanPage scanned) {
  const auto& trim = std::get<EventLogTrim>(shard_.RequestOf(ticket).operation);
  Command batch{.mutation = {}, .access_revision = trim.access_revision};
  for (ScanEntry& entry : scanned.entries) {
    if (!EventPositionOf(entry.key, trim.log)) continue;
    batch.mutation.writes.push_back(
        {.key = std::move(entry.key), .action = KeyWrite::Action::kDelete, .is_plain = true});
  }
  EventLogTrimmed trimmed{.deleted = batch.mutation.writes.size()};
  if (!scanned.next.empty()) {
    trimmed.next = FirstPositionFrom(trim.log, KeyOfScanToken(scanned.next));
  }
  if (trimmed.deleted == 0) return shard_.router.Finish(ticket, trimmed);
  Send(ticket, std::move(batch),
       [this, ticket, trimmed](Result&& /*written*/) { shard_.router.Finish(ticket, trimmed); });
}

}  // namespace kvd::node

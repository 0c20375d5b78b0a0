#include "client/codec/decode.h"

#include <algorithm>
#include <chrono>

#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

// Returns the read's staleness bound, capped at a year so that arithmetic on it cannot overflow.
std::optional<Duration> StaleBy(const v1::GetResponse& response) {
  if (!response.has_staleness_ms()) return std::nullopt;
  constexpr uint64_t kYear = 365ULL * 24 * 3600 * 1000;
  return std::chrono::milliseconds(static_cast<int64_t>(std::min(response.staleness_ms(), kYear)));
}

template <typename Message>
std::optional<Expires> ExpiresOf(const Message& message) {
  if (!message.has_expires_at_ms()) return std::nullopt;
  constexpr auto kMost = static_cast<uint64_t>(2 * kMaxTtl.count());  // Avoids an overflow.
  return Expires{.in = std::chrono::milliseconds(std::min(message.expires_in_ms(), kMost)),
                 .at = message.expires_at_ms()};
}

template <typename Message>
Summary SummaryOfWrite(const Message& message) {
  Summary summary{&message.served(), message.version(), message.written()};
  if (message.has_actual_version()) summary.actual_version = message.actual_version();
  return summary;
}

// Checks that the keys are in order and the page token advances; otherwise a scan might never end.
bool IsSoundPage(const v1::ScanRequest& request, const v1::ScanResponse& page) {
  if (!request.after().empty() && page.next() == request.after()) return false;
  for (int i = 1; i < page.entries_size(); ++i) {
    const int order = page.entries(i).key().compare(page.entries(i - 1).key());
    if (request.reverse() ? order >= 0 : order <= 0) return false;
  }
  return true;
}

// Only a piece lacks values. It has at least one, or else the read might never end.
bool HasAllDueValues(const v1::ReadRequest& request, const v1::ReadResponse& read) {
  if (read.snapshot().empty()) return read.values_size() == request.keys_size();
  return request.accepts_pieces() && read.values_size() > 0 &&
         read.values_size() < request.keys_size();
}

// A page that does not continue the position would make a reader skip or repeat events.
bool IsSoundEventPage(const v1::ReadEventsRequest& request, const v1::ReadEventsResponse& page) {
  const auto count = static_cast<uint64_t>(page.values_size());
  if (page.first() == 0 || count > request.limit()) return false;
  const uint64_t after = page.first() - 1;
  if (request.has_after() && after != request.after()) return false;
  return count == 0 ? after == page.last() : after < page.last() && count <= page.last() - after;
}

bool MakesProgress(const v1::TrimEventsRequest& request, const v1::TrimEventsResponse& step) {
  return step.next() == 0 || step.deleted() > 0 || step.next() > request.from();
}

const google::protobuf::RepeatedPtrField<v1::BatchItem>& ItemsOfRequest(
    const Op::Request& request) {
  return request.has_batch() ? request.batch().items() : request.transact().items();
}

const google::protobuf::RepeatedField<uint64_t>& PositionsOfAnswer(
    const v1::PipelineResponse::Answer& answer) {
  return answer.has_batch() ? answer.batch().positions() : answer.transact().positions();
}

// The appends of a request come before its other items.
bool HasAllPositions(const Op::Request& request, const v1::PipelineResponse::Answer& answer) {
  if (request.write().write().has_append()) return answer.write().position() > 0;
  const auto& items = ItemsOfRequest(request);
  int appends = 0;
  while (appends < items.size() && items[appends].write().has_append()) ++appends;
  const bool is_written = answer.batch().written() || answer.transact().written();
  return PositionsOfAnswer(answer).size() == (is_written ? appends : 0);
}

Error NoAtomicPages(const std::string& endpoint) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kNodeTooOld,
          .message = endpoint +
                     " cannot read an atomic page below feature level 11; finish the upgrade, or "
                     "use Client::Scan(), which takes a snapshot",
          .endpoint = endpoint};
}

void DecodeGet(v1::GetResponse& get, const Response& response, GetAnswer& answer) {
  answer.stale_by = StaleBy(get);
  answer.served = ServedOf({&get.served()}, response);
  if (!get.found()) return;
  answer.expires = ExpiresOf(get);
  answer.entry = Entry{.value = std::move(*get.mutable_value()), .version = get.version()};
  if (get.has_parts()) SetRootAside(*answer.entry);
}

using RequestKind = Op::Request;
using ResponseKind = v1::PipelineResponse::Answer;
static_assert(int{RequestKind::kGet} == ResponseKind::kGet &&
              int{RequestKind::kScan} == ResponseKind::kScan);

}  // namespace

Summary SummaryOf(const v1::PipelineResponse::Answer& message) {
  if (message.has_get()) return {&message.get().served(), message.get().version()};
  if (message.has_put()) return SummaryOfWrite(message.put());
  if (message.has_delete_()) return SummaryOfWrite(message.delete_());
  if (message.has_batch()) return SummaryOfWrite(message.batch());
  if (message.has_transact()) return {&message.transact().served()};
  if (message.has_increment()) {
    const v1::IncrementResponse& sum = message.increment();
    return {&sum.served(), sum.version(), /*written=*/true, std::nullopt, sum.value()};
  }
  Summary summary = SummaryOfWrite(message.write());
  summary.number = message.write().sum();
  return summary;
}

// Compares oneof cases: each kind of request has the same protobuf field number as its response.
std::optional<Error> Misfit(const Op& op, const Response& response) {
  if (static_cast<int>(response.message.result_case()) != op.request->request_case()) {
    return Error{.kind = ErrorKind::kFault,
                 .message = response.endpoint + " answered another operation than it was asked",
                 .endpoint = response.endpoint};
  }
  if (!HasAllDueValues(op.request->read(), response.message.read())) {
    return Nonsense("an atomic read", response.endpoint);
  }
  if (!HasAllPositions(*op.request, response.message)) {
    // The node has applied or refused the write, and this answer does not tell which.
    Error unknown = Nonsense("an append", response.endpoint);
    unknown.kind = ErrorKind::kOutcomeUnknown;
    return unknown;
  }
  if (op.request->has_read_events() &&
      !IsSoundEventPage(op.request->read_events(), response.message.read_events())) {
    return Nonsense("a page of events", response.endpoint);
  }
  if (!MakesProgress(op.request->trim_events(), response.message.trim_events())) {
    return Nonsense("a trim", response.endpoint);
  }
  if (op.requires_atomic_page && !response.message.scan().atomic()) {
    return NoAtomicPages(response.endpoint);
  }
  if (!op.scans() || IsSoundPage(op.request->scan(), response.message.scan())) return std::nullopt;
  return Nonsense("a page", response.endpoint);
}

Error PartsRefusal(const std::string& key) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kBadRequest,
          .message = "key " + Quoted(key) +
                     " is a large collection or string of the Redis port, whose value this call "
                     "cannot return; read it with a Redis client. To get such keys without their "
                     "values, set Options::accepts_parts and check has_parts",
          .metadata = {{"field", "accepts_parts"}}};
}

bool IsPartsRefusal(const Error& error) {
  const auto field = error.metadata.find("field");
  return field != error.metadata.end() && field->second == "accepts_parts";
}

std::optional<Error> RefuseParts(const Op& op, const Response& response) {
  const Op::Request& request = *op.request;
  const v1::PipelineResponse::Answer& answer = response.message;
  if (answer.get().has_parts() && !request.get().omit_value()) {
    return PartsRefusal(request.get().key());
  }
  for (int i = 0; i < answer.read().values_size() && !request.read().omit_values(); ++i) {
    if (answer.read().values(i).has_parts()) return PartsRefusal(request.read().keys(i));
  }
  if (request.scan().want() != v1::ScanRequest::WANT_VALUES) return std::nullopt;
  for (const v1::ScanResponse::Entry& entry : answer.scan().entries()) {
    if (entry.has_parts()) return PartsRefusal(entry.key());
  }
  return std::nullopt;
}

Served ServedOf(const Summary& summary, const Response& response) {
  Served served = FromProto(*summary.served);
  served.endpoint = response.endpoint;
  served.took = response.took;
  return served;
}

void DecodeInto(const Response& response, GetAnswer& answer) {
  DecodeGet(*response.message.mutable_get(), response, answer);
}

void DecodeInto(const Response& response, std::vector<GetAnswer>& answers) {
  for (v1::GetResponse& get : *response.message.mutable_read()->mutable_values()) {
    DecodeGet(get, response, answers.emplace_back());
  }
}

void DecodeInto(const Response& response, ReservedRead& read) {
  DecodeInto(response, read.values);
  read.reservation = response.message.read().reservation();
  read.contended = response.message.read().contended();
}

void DecodeInto(const Response& response, ReadPiece& piece) {
  DecodeInto(response, piece.values);
  piece.snapshot = response.message.read().snapshot();
}

void DecodeInto(const Response& response, TransactAnswer& answer) {
  const v1::TransactResponse& message = response.message.transact();
  if (!message.written()) answer.actual_version = message.actual_version();
  answer.failed_key = message.failed_key();
  answer.range_failed = message.range_failed();
  answer.served = ServedOf({&message.served()}, response);
}

void DecodeInto(const Response& response, ExistsAnswer& answer) {
  const v1::GetResponse& get = response.message.get();
  answer.stale_by = StaleBy(get);
  answer.served = ServedOf({&get.served()}, response);
  if (!get.found()) return;
  answer.expires = ExpiresOf(get);
  answer.version = get.version();
}

void DecodeInto(const Response& response, ScanPage& page) {
  v1::ScanResponse& scan = *response.message.mutable_scan();
  page.count = scan.count();
  page.atomic = scan.atomic() || scan.of_snapshot();
  page.next = std::move(*scan.mutable_next());
  page.entries.reserve(static_cast<size_t>(scan.entries_size()));
  for (v1::ScanResponse::Entry& entry : *scan.mutable_entries()) {
    page.entries.push_back({.key = std::move(*entry.mutable_key()),
                            .value = std::move(*entry.mutable_value()),
                            .version = entry.version(),
                            .value_bytes = entry.value_bytes(),
                            .expires = ExpiresOf(entry)});
    if (entry.has_parts()) SetRootAside(page.entries.back());
  }
}

void DecodeInto(const Response& response, StampedPage& page) {
  DecodeInto(response, static_cast<ScanPage&>(page));
  page.stamp = response.message.scan().stamp();
}

void DecodeInto(const Response& response, AppendAnswer& answer) {
  const v1::WriteResponse& write = response.message.write();
  answer = {write.position(), write.version(), ServedOf({&write.served()}, response)};
}

void DecodeInto(const Response& response, EventPage& page) {
  v1::ReadEventsResponse& read = *response.message.mutable_read_events();
  page.last = read.last();
  page.took = response.took;
  page.events.reserve(static_cast<size_t>(read.values_size()));
  uint64_t position = read.first();
  for (std::string& value : *read.mutable_values()) {
    page.events.push_back({position++, std::move(value)});
  }
}

void DecodeInto(const Response& response, TrimStep& step) {
  step = {response.message.trim_events().deleted(), response.message.trim_events().next()};
}

EventPositions PositionsOf(const Op& op, const Response& response) {
  const auto& positions = PositionsOfAnswer(response.message);
  EventPositions by_log;
  for (int i = 0; i < positions.size(); ++i) {
    by_log.emplace(ItemsOfRequest(*op.request)[i].key(), positions[i]);
  }
  return by_log;
}

void RepeatValues(const std::vector<size_t>& positions, v1::ReadResponse& read) {
  google::protobuf::RepeatedPtrField<v1::GetResponse> distinct;
  distinct.Swap(read.mutable_values());
  for (const size_t position : positions) *read.add_values() = distinct[static_cast<int>(position)];
}

}  // namespace kvd::client

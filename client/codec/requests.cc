#include "client/codec/requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "client/codec/key_write.h"
#include "client/codec/own_errors.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

std::optional<Error> BadBatch(const std::vector<BatchItem>& items) {
  if (items.empty()) return BadRequest("the batch is empty; it has 1 operation to 1000");
  if (items.size() > kMaxBatchItems) {
    return BadRequest(
        fmt::format("the batch has {} operations, the limit is {}", items.size(), kMaxBatchItems));
  }
  uint64_t bytes = 0;
  for (const BatchItem& item : items) {
    if (auto bad = BadKey(item.key)) return bad;
    bytes += item.key.size() + (item.value ? item.value->size() : 0);
    if (item.if_value) bytes += item.if_value->size();
  }
  if (bytes <= kMaxBatchBytes) return std::nullopt;
  return Error{
      .kind = ErrorKind::kRefused,
      .reason = Reason::kValueTooLarge,
      .message = fmt::format("batch is {}, the limit is {}",
                             FormatBytesBeside(bytes, kMaxBatchBytes), FormatBytes(kMaxBatchBytes)),
      .metadata = {{"field", "items"}, {"limit", std::to_string(kMaxBatchBytes)}}};
}

// A duration of `stale_ms`, if it was sent; cut to a year.
std::optional<Duration> StaleBy(const v1::GetResponse& response) {
  if (!response.has_staleness_ms()) return std::nullopt;
  constexpr uint64_t kYear = 365ULL * 24 * 3600 * 1000;
  return std::chrono::milliseconds(static_cast<int64_t>(std::min(response.staleness_ms(), kYear)));
}

template <typename Response>
std::optional<Version> ActualVersion(const Response& response) {
  if (!response.has_actual_version()) return std::nullopt;
  return response.actual_version();
}

template <typename Message>
std::optional<Expires> ExpiresOf(const Message& message) {
  if (!message.has_expires_at_ms()) return std::nullopt;
  constexpr auto kMost = static_cast<uint64_t>(2 * kMaxTtl.count());  // Fits a Duration.
  return Expires{.in = std::chrono::milliseconds(std::min(message.expires_in_ms(), kMost)),
                 .at = message.expires_at_ms()};
}

std::optional<Error> BadScan(const KeyRange& range, const ScanOptions& options) {
  if (!range.end.empty() && range.start > range.end) {
    return BadRequest(
        fmt::format("the range is upside down: its start {} comes after its end {}; swap them",
                    Quoted(range.start), Quoted(range.end)));
  }
  if (options.limit > kMaxPageEntries) {
    return BadRequest(fmt::format("a page of {} entries is asked for, the limit is {}",
                                  options.limit, kMaxPageEntries));
  }
  if (options.max_bytes <= kMaxPageBytes) return std::nullopt;
  return BadRequest(fmt::format("a page of {} is asked for, the limit is {}",
                                FormatBytesBeside(options.max_bytes, kMaxPageBytes),
                                FormatBytes(kMaxPageBytes)));
}

v1::ScanRequest::Want WantToProto(Want want) {
  switch (want) {
    case Want::kKeys:
      return v1::ScanRequest::WANT_KEYS;
    case Want::kHeads:
      return v1::ScanRequest::WANT_HEADS;
    case Want::kCount:
      return v1::ScanRequest::WANT_COUNT;
    case Want::kValues:
      break;
  }
  return v1::ScanRequest::WANT_VALUES;
}

}  // namespace

std::optional<Error> Oversized(std::string_view value) {
  if (value.size() <= kMaxValueBytes) return std::nullopt;
  return Error{.kind = ErrorKind::kRefused,
               .reason = Reason::kValueTooLarge,
               .message = fmt::format("value is {}, no cluster takes more than {}",
                                      FormatBytesBeside(value.size(), kMaxValueBytes),
                                      FormatBytes(kMaxValueBytes)),
               .metadata = {{"field", "value"}, {"limit", std::to_string(kMaxValueBytes)}}};
}

std::optional<Error> BadKey(std::string_view key) {
  if (!key.empty()) return std::nullopt;
  return BadRequest("the key is empty; a key has at least 1 byte");
}

Result<v1::GetRequest> MakeGet(std::string_view key, bool omit_value, Consistency consistency) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  v1::GetRequest request;
  request.set_key(std::string(key));
  request.set_omit_value(omit_value);
  if (consistency == Consistency::kStale) request.set_consistency(v1::CONSISTENCY_STALE);
  return request;
}

Result<v1::PutRequest> MakePut(std::string_view key, std::string_view value,
                               std::optional<Version> if_version) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  if (auto oversized = Oversized(value)) return *std::move(oversized);
  v1::PutRequest request;
  request.set_key(std::string(key));
  request.set_value(std::string(value));
  if (if_version) request.set_if_version(*if_version);
  return request;
}

Result<v1::DeleteRequest> MakeDelete(std::string_view key, std::optional<Version> if_version) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  v1::DeleteRequest request;
  request.set_key(std::string(key));
  if (if_version) request.set_if_version(*if_version);
  return request;
}

Result<v1::IncrementRequest> MakeIncrement(std::string_view key, int64_t by) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  v1::IncrementRequest request;
  request.set_key(std::string(key));
  request.set_by(by);
  return request;
}

Result<v1::BatchRequest> MakeBatch(const std::vector<BatchItem>& items) {
  if (auto bad = BadBatch(items)) return *std::move(bad);
  v1::BatchRequest request;
  for (const BatchItem& item : items) {
    v1::BatchItem& added = *request.add_items();
    added.set_key(item.key);
    if (NeedsKeyWrite(item)) {
      auto write = MakeKeyWrite(item);
      if (!write.ok()) {
        return BadRequest(
            fmt::format("key {} of the batch: {}", Quoted(item.key), write.error().message));
      }
      *added.mutable_write() = *std::move(write);
      continue;
    }
    if (item.if_version) added.set_if_version(*item.if_version);
    if (item.value) {
      added.mutable_put()->set_value(*item.value);
    } else {
      added.mutable_delete_();
    }
  }
  return request;
}

Result<v1::ScanRequest> MakeScan(const KeyRange& range, const ScanOptions& options) {
  if (auto bad = BadScan(range, options)) return *std::move(bad);
  v1::ScanRequest request;
  request.set_prefix(range.prefix);
  request.set_start(range.start);
  request.set_end(range.end);
  request.set_after(options.after);
  request.set_limit(options.limit);
  request.set_max_bytes(options.max_bytes);
  request.set_want(WantToProto(options.want));
  if (options.consistency == Consistency::kStale) request.set_consistency(v1::CONSISTENCY_STALE);
  if (options.partition) request.set_partition(options.partition->value);
  return request;
}

GetAnswer ToAnswer(v1::GetResponse&& response, Served served) {
  GetAnswer answer{
      .entry = std::nullopt, .stale_by = StaleBy(response), .served = std::move(served)};
  if (response.found()) {
    answer.expires = ExpiresOf(response);
    answer.entry =
        Entry{.value = std::move(*response.mutable_value()), .version = response.version()};
  }
  return answer;
}

ExistsAnswer ToExistsAnswer(const v1::GetResponse& response, Served served) {
  ExistsAnswer answer{
      .version = std::nullopt, .stale_by = StaleBy(response), .served = std::move(served)};
  if (response.found()) {
    answer.version = response.version();
    answer.expires = ExpiresOf(response);
  }
  return answer;
}

PutAnswer ToAnswer(const v1::PutResponse& response, Served served) {
  return {.version = response.version(),
          .actual_version = ActualVersion(response),
          .served = std::move(served)};
}

DeleteAnswer ToAnswer(const v1::DeleteResponse& response, Served served) {
  DeleteAnswer answer{.version = std::nullopt,
                      .actual_version = ActualVersion(response),
                      .served = std::move(served)};
  if (response.written()) answer.version = response.version();
  return answer;
}

IncrementAnswer ToAnswer(const v1::IncrementResponse& response, Served served) {
  return {.value = response.value(), .version = response.version(), .served = std::move(served)};
}

BatchAnswer ToAnswer(const v1::BatchResponse& response, Served served) {
  return {.version = response.version(),
          .actual_version = ActualVersion(response),
          .failed_key = response.failed_key(),
          .served = std::move(served)};
}

Result<ScanPage> ToPage(v1::ScanResponse&& response, const std::string& endpoint) {
  ScanPage page{.count = response.count(), .next = std::move(*response.mutable_next())};
  page.entries.reserve(static_cast<size_t>(response.entries_size()));
  for (v1::ScanResponse::Entry& entry : *response.mutable_entries()) {
    if (!page.entries.empty() && entry.key() <= page.entries.back().key) {
      return Nonsense("a page", endpoint);
    }
    page.entries.push_back({.key = std::move(*entry.mutable_key()),
                            .value = std::move(*entry.mutable_value()),
                            .version = entry.version(),
                            .value_bytes = entry.value_bytes(),
                            .expires = ExpiresOf(entry)});
  }
  return page;
}

}  // namespace kvd::client

// One operation on keys, validated and encoded, for either a unary call or a stream.
//
// A write with an expiry, or with a condition other than if_version, is sent as a KeyWrite message.
// All other writes use the plain messages, such as PutRequest. Only this file knows the difference.
//
// Pure. Threading: no shared state.
#pragma once

#include <any>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/result.h"
#include "kvd/v1/kv.pb.h"

namespace kvd::client {

// Each returns an error if no node would accept that. `whole`: "snapshot" or "transaction".
[[nodiscard]] std::optional<Error> BadRangeCount(std::string_view whole, size_t count);
[[nodiscard]] std::optional<Error> EncodeRange(const KeyRange& range, v1::KeyRange& out);

// How much an item counts towards kMaxBatchBytes.
[[nodiscard]] uint64_t BytesOfItem(const BatchItem& item);

// Whether a scan with these options tries to show one state without a snapshot of its caller.
[[nodiscard]] bool AsksForOneState(const ScanOptions& options);

struct Op {
  using Request = v1::PipelineRequest::Operation;

  // Invalid arguments fail with kBadRequest, or with the refusal that any node would return.
  static Result<Op> Get(std::string_view key, bool omit_value, const ReadOptions& options);
  static Result<Op> Put(std::string_view key, std::string_view value, const WriteOptions& options);
  static Result<Op> Delete(std::string_view key, const WriteOptions& options);
  static Result<Op> Increment(std::string_view key, int64_t by, const WriteOptions& options);
  static Result<Op> Touch(std::string_view key, const WriteOptions& options);
  static Result<Op> Append(std::string_view log, std::string_view value,
                           const AppendOptions& options);
  static Result<Op> Batch(const std::vector<BatchItem>& items, const RepeatOptions& options);
  // `stamps` are those of pages that must be unchanged.
  static Result<Op> Transact(const std::vector<BatchItem>& items, const RepeatOptions& options,
                             const std::vector<std::string>& stamps = {});
  // Asks for a repeated key once. REQUIRES: `keys` is not empty, or the caller adds ranges.
  static Result<Op> Read(const std::vector<std::string>& keys, bool omit_values,
                         const CallOptions& options, size_t most_keys = kMaxBatchItems);
  static Result<Op> Scan(const KeyRange& range, const ScanOptions& options);
  static Result<Op> ReadEvents(std::string_view log, std::optional<uint64_t> after, uint32_t limit,
                               uint32_t max_bytes, const CallOptions& options);
  static Result<Op> TrimEvents(std::string_view log, uint64_t through, uint64_t from,
                               const CallOptions& options);

  // Builds a write of one key as a KeyWrite. In `write`, set only the action, such as delete.
  static Result<Op> Write(std::string_view key, v1::KeyWrite write, const WriteOptions& options);

  [[nodiscard]] bool scans() const { return request->has_scan(); }
  [[nodiscard]] bool writes() const {
    const auto& items = request->transact().items();
    const bool only_checks_ranges = !items.empty() && items[0].has_range();
    return !request->has_get() && !request->has_read() && !scans() && !request->has_read_events() &&
           !only_checks_ranges;
  }

  // Whether it reads or deletes a page of events.
  [[nodiscard]] bool covers_events() const {
    return request->has_read_events() || request->has_trim_events();
  }

  // Whether it is a transaction with a range check. Such checks come after all other items.
  [[nodiscard]] bool checks_ranges() const {
    const auto& items = request->transact().items();
    return !items.empty() && items.rbegin()->has_range();
  }

  // Whether the nodes need about as long for it as for a page of a scan.
  [[nodiscard]] bool reads_much() const {
    const v1::ReadRequest& read = request->read();
    return scans() || covers_events() || checks_ranges() ||
           std::cmp_greater(read.keys_size(), kMaxBatchItems) || !read.snapshot().empty();
  }

  [[nodiscard]] bool is_stale() const {
    return request->get().consistency() == v1::CONSISTENCY_STALE ||
           request->scan().consistency() == v1::CONSISTENCY_STALE;
  }

  // As AttemptInfo::operation.
  [[nodiscard]] std::string_view name() const;

  // The size of the request of a write; 0 for a read.
  [[nodiscard]] size_t WriteBytes() const { return writes() ? request->ByteSizeLong() : 0; }

  // The key that decides where the operation is sent.
  [[nodiscard]] const std::string& key() const;

  // Sets the request id, except of a trim. REQUIRES: writes(), and no earlier attempt is still
  // using `request`.
  void SetId(const RequestId& id) const;

  RepeatOptions options;
  std::shared_ptr<Request> request = std::make_shared<Request>();

  // If an atomic read has repeated keys, the index in `request` of each key that was given.
  std::vector<size_t> positions{};

  // The caller's AttemptInfo::context, if another thread starts the operation for it.
  std::any context{};

  // The library itself checks Entry::has_parts in the answer, whatever Options::accepts_parts says.
  bool accepts_parts = false;

  // A page is refused unless the node confirms that it is atomic.
  bool requires_atomic_page = false;
};

[[nodiscard]] inline Result<Op> AcceptingParts(Result<Op> op) {
  if (op.ok()) op->accepts_parts = true;
  return op;
}

}  // namespace kvd::client

#include "client/codec/op.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "client/codec/own_errors.h"
#include "common/bytes.h"
#include "common/event_log.h"

namespace kvd::client {
namespace {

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

bool IsRangeCheck(const BatchItem& item) {
  return item.if_empty.has_value();
}

bool IsAppend(const BatchItem& item) {
  return item.action == BatchItem::Action::kAppend && !IsRangeCheck(item);
}

std::optional<Error> BadLog(std::string_view log) {
  if (!log.empty()) return std::nullopt;
  return BadRequest("the name of the event log is empty; give one such as {orders}/events");
}

// `whole`: "batch" or "transaction".
Error NoItems(std::string_view whole) {
  return BadRequest(
      fmt::format("the {} is empty; it has 1 operation to {}", whole, kMaxBatchItems));
}

std::optional<Error> BadItems(std::string_view whole, const std::vector<BatchItem>& items) {
  const auto keys = static_cast<size_t>(std::ranges::count_if(items, std::not_fn(IsRangeCheck)));
  if (keys > kMaxBatchItems) {
    return BadRequest(
        fmt::format("the {} has {} operations, the limit is {}", whole, keys, kMaxBatchItems));
  }
  uint64_t bytes = 0;
  for (const BatchItem& item : items) {
    if (item.if_empty) continue;
    if (auto bad = IsAppend(item) ? BadLog(item.key) : BadKey(item.key)) return bad;
    bytes += BytesOfItem(item);
  }
  if (bytes <= kMaxBatchBytes) return std::nullopt;
  return Error{
      .kind = ErrorKind::kRefused,
      .reason = Reason::kValueTooLarge,
      .message = fmt::format("{} is {}, the limit is {}", whole,
                             FormatBytesBeside(bytes, kMaxBatchBytes), FormatBytes(kMaxBatchBytes)),
      .metadata = {{"field", "items"}, {"limit", std::to_string(kMaxBatchBytes)}}};
}

std::optional<Error> BadRange(const KeyRange& range) {
  if (range.end.empty() || range.start <= range.end) return std::nullopt;
  return BadRequest(
      fmt::format("the range is upside down: its start {} comes after its end {}; swap them",
                  Quoted(range.start), Quoted(range.end)));
}

std::optional<Error> BadScan(const KeyRange& range, const ScanOptions& options) {
  if (auto bad = BadRange(range)) return bad;
  if (options.atomic == true && options.consistency == Consistency::kStale) return StaleAndAtomic();
  if (options.limit > kMaxPageEntries) {
    return BadRequest(fmt::format("a page of {} entries is asked for, the limit is {}",
                                  options.limit, kMaxPageEntries));
  }
  if (options.max_bytes <= kMaxPageBytes) return std::nullopt;
  return BadRequest(fmt::format("a page of {} is asked for, the limit is {}",
                                FormatBytesBeside(options.max_bytes, kMaxPageBytes),
                                FormatBytes(kMaxPageBytes)));
}

constexpr v1::ScanRequest::Want WantToProto(Want want) {
  return static_cast<v1::ScanRequest::Want>(static_cast<int>(want) + v1::ScanRequest::WANT_KEYS);
}
static_assert(WantToProto(Want::kCount) == v1::ScanRequest::Want_MAX);

// Whether a write (WriteOptions or BatchItem) has an expiry, or any condition besides if_version.
template <typename Terms>
bool HasFurtherTerms(const Terms& terms) {
  return terms.if_value.has_value() || terms.if_exists.has_value() ||
         terms.expiry.kind != Expiry::Kind::kUnset || terms.if_end != IfEnd::kAny;
}

std::optional<Error> BadExpiry(const Expiry& expiry, const v1::KeyWrite& write) {
  using Kind = Expiry::Kind;
  if (expiry.kind == Kind::kUnset) return std::nullopt;
  if (write.has_delete_() || write.has_check()) {
    return BadRequest(fmt::format("a {} takes no expiry; leave it out",
                                  write.has_check() ? "check" : "deletion"));
  }
  if (write.has_touch() && (expiry.kind == Kind::kKeep || expiry.kind == Kind::kTtlIfNew)) {
    return BadRequest(
        "a touch cannot keep the end of the key; give it a TTL, an end, or no expiry");
  }
  if (write.has_append() && (expiry.kind == Kind::kKeep || expiry.kind == Kind::kTtlIfNew)) {
    return BadRequest("an event is always a new key; give it a TTL, an end, or no expiry");
  }
  if (expiry.kind == Kind::kKeep) return std::nullopt;
  if (expiry.kind == Kind::kAt) {
    if (LooksLikeSeconds(static_cast<UnixMillis>(expiry.milliseconds))) {
      return BadRequest(
          fmt::format("the expiry time {} looks like seconds, and would delete the key; give "
                      "milliseconds since 1970",
                      expiry.milliseconds));
    }
    if (expiry.milliseconds > 0) return std::nullopt;
    return BadRequest(
        fmt::format("the end is {}; an end is a positive number of milliseconds since 1970",
                    expiry.milliseconds));
  }
  if (expiry.milliseconds > 0 && expiry.milliseconds <= kMaxTtl.count()) return std::nullopt;
  return BadRequest(
      fmt::format("the TTL is {} ms; a TTL is 1 ms to 100 years", expiry.milliseconds));
}

void SetExpiry(const Expiry& expiry, v1::KeyWrite& write) {
  switch (expiry.kind) {
    case Expiry::Kind::kUnset:
      return;
    case Expiry::Kind::kTtl:
      return write.set_ttl_ms(expiry.milliseconds);
    case Expiry::Kind::kAt:
      return write.set_expires_at_ms(expiry.milliseconds);
    case Expiry::Kind::kKeep:
      return write.set_keep_ttl(true);
    case Expiry::Kind::kTtlIfNew:
      return write.set_ttl_if_new_ms(expiry.milliseconds);
  }
}

using ProtoIfEnd = v1::KeyWrite::Touch::IfEnd;
static_assert(static_cast<ProtoIfEnd>(IfEnd::kAfter) == v1::KeyWrite::Touch::IfEnd_MAX);

template <typename Terms>
Result<v1::KeyWrite> WithTerms(v1::KeyWrite write, const Terms& terms) {
  if (auto bad = BadExpiry(terms.expiry, write)) return *std::move(bad);
  if (terms.if_end != IfEnd::kAny && !write.has_touch()) {
    return BadRequest("only a touch takes the condition if_end; leave it out");
  }
  if (terms.if_value && terms.if_value->size() > kMaxIfValueBytes) {
    return BadRequest(
        fmt::format("the value to compare is {}, the limit is {}; compare the version instead",
                    FormatBytesBeside(terms.if_value->size(), kMaxIfValueBytes),
                    FormatBytes(kMaxIfValueBytes)));
  }
  if (terms.if_version) write.set_if_version(*terms.if_version);
  if (terms.if_value) write.set_if_value(*terms.if_value);
  if (terms.if_exists.has_value()) write.set_if_exists(*terms.if_exists);
  if (write.has_touch()) write.mutable_touch()->set_if_end(static_cast<ProtoIfEnd>(terms.if_end));
  SetExpiry(terms.expiry, write);
  return write;
}

Result<v1::KeyWrite> MakeKeyWrite(const BatchItem& item) {
  v1::KeyWrite action;
  if (IsAppend(item)) {
    if (!item.value) return BadRequest("the append has no value; give it one, which may be empty");
    action.mutable_append()->add_values(*item.value);
  } else if (item.value) {
    if (item.action != BatchItem::Action::kWrite) {
      return BadRequest("an increment, a touch or a check takes no value; leave it out");
    }
    action.mutable_put()->set_value(*item.value);
  } else if (item.action == BatchItem::Action::kTouch) {
    action.mutable_touch();
  } else if (item.action == BatchItem::Action::kIncrement) {
    action.mutable_increment()->set_by(item.by);
  } else if (item.action == BatchItem::Action::kCheck) {
    if (!item.if_version && !item.if_value && !item.if_exists.has_value()) {
      return BadRequest("the check has no condition; give it one at least");
    }
    action.mutable_check();
  } else {
    action.mutable_delete_();
  }
  return WithTerms(std::move(action), item);
}

std::optional<Error> AddItem(std::string_view whole, const BatchItem& item, v1::BatchItem& added) {
  added.set_key(item.key);
  if (item.action != BatchItem::Action::kWrite || HasFurtherTerms(item)) {
    auto write = MakeKeyWrite(item);
    if (!write.ok()) {
      return BadRequest(
          fmt::format("key {} of the {}: {}", Quoted(item.key), whole, write.error().message));
    }
    *added.mutable_write() = *std::move(write);
    return std::nullopt;
  }
  if (item.if_version) added.set_if_version(*item.if_version);
  if (item.value) {
    added.mutable_put()->set_value(*item.value);
  } else {
    added.mutable_delete_();
  }
  return std::nullopt;
}

// Sets a condition of an item from a further append to the same log. Fails if they contradict.
template <typename Condition>
[[nodiscard]] bool JoinCondition(std::optional<Condition>& joined,
                                 const std::optional<Condition>& further) {
  if (!joined) joined = further;
  return !further || joined == further;
}

// Returns the one item for all appends to a log. It has the first value, and all conditions.
Result<BatchItem> JoinAppends(std::string_view whole,
                              const std::vector<const BatchItem*>& appends) {
  BatchItem joined = *appends.front();
  for (const BatchItem* item : appends) {
    const auto differing = [&](std::string_view what) {
      return BadRequest(fmt::format(
          "the appends of the {} to the event log {} have different {}; make them equal", whole,
          Quoted(joined.key), what));
    };
    if (item->expiry.kind != joined.expiry.kind ||
        item->expiry.milliseconds != joined.expiry.milliseconds) {
      return differing("expiry times");
    }
    if (!JoinCondition(joined.if_version, item->if_version) ||
        !JoinCondition(joined.if_value, item->if_value) ||
        !JoinCondition(joined.if_exists, item->if_exists)) {
      return differing("conditions");
    }
    if (!item->value || item->if_end != IfEnd::kAny) return *item;  // AddItem() refuses it.
  }
  return joined;
}

// The keys of a request are distinct, so each log gets one item, in the order of their first use.
template <typename Request>
std::optional<Error> AddAppends(std::string_view whole, const std::vector<BatchItem>& items,
                                Request& request) {
  std::vector<std::vector<const BatchItem*>> logs;
  absl::flat_hash_map<std::string_view, size_t> indexes;
  for (const BatchItem& item : items) {
    if (!IsAppend(item)) continue;
    const auto [index, is_new] = indexes.try_emplace(item.key, logs.size());
    if (is_new) logs.emplace_back();
    logs[index->second].push_back(&item);
  }
  for (const std::vector<const BatchItem*>& appends : logs) {
    const auto joined = JoinAppends(whole, appends);
    if (!joined.ok()) return joined.error();
    v1::BatchItem& added = *request.add_items();
    if (auto bad = AddItem(whole, *joined, added)) return bad;
    for (size_t i = 1; i < appends.size(); ++i) {
      added.mutable_write()->mutable_append()->add_values(appends[i]->value.value_or(""));
    }
  }
  return std::nullopt;
}

// Appends come first, because the partition of their logs must decide a transaction.
template <typename Request>
std::optional<Error> AddItems(std::string_view whole, const std::vector<BatchItem>& items,
                              Request& request) {
  if (auto bad = BadItems(whole, items)) return bad;
  if (auto bad = AddAppends(whole, items, request)) return bad;
  for (const BatchItem& item : items) {
    if (item.if_empty || IsAppend(item)) continue;
    if (auto bad = AddItem(whole, item, *request.add_items())) return bad;
  }
  return std::nullopt;
}

std::optional<Error> AddRangeChecks(const std::vector<BatchItem>& items,
                                    const std::vector<std::string>& stamps,
                                    v1::TransactRequest& request) {
  const int keys = request.items_size();
  for (const BatchItem& item : items) {
    if (!item.if_empty) continue;
    if (!item.key.empty() || item.value || item.if_version || HasFurtherTerms(item)) {
      return BadRequest("an item with if_empty has a key, a value or terms; make it two items");
    }
    v1::RangeCheck& check = *request.add_items()->mutable_range();
    if (auto bad = EncodeRange(*item.if_empty, *check.mutable_empty())) return bad;
  }
  for (const std::string& stamp : stamps)
    request.add_items()->mutable_range()->set_unchanged(stamp);
  const auto ranges = static_cast<size_t>(request.items_size() - keys);
  return ranges == 0 ? std::nullopt : BadRangeCount("transaction", ranges);
}

Op WriteOpWith(const WriteOptions& options) {
  return {.options = {options.timeout, options.request_id}};
}

v1::RequestId& IdIn(Op::Request& request) {
  if (request.has_put()) return *request.mutable_put()->mutable_request_id();
  if (request.has_delete_()) return *request.mutable_delete_()->mutable_request_id();
  if (request.has_increment()) return *request.mutable_increment()->mutable_request_id();
  if (request.has_batch()) return *request.mutable_batch()->mutable_request_id();
  if (request.has_transact()) return *request.mutable_transact()->mutable_request_id();
  return *request.mutable_write()->mutable_request_id();
}

}  // namespace

uint64_t BytesOfItem(const BatchItem& item) {
  return item.key.size() + (IsAppend(item) ? kEventSuffixBytes : 0) +
         (item.value ? item.value->size() : 0) + (item.if_value ? item.if_value->size() : 0);
}

std::optional<Error> BadRangeCount(std::string_view whole, size_t count) {
  if (count > 0 && count <= kMaxRanges) return std::nullopt;
  return BadRequest(fmt::format("the {} has {} ranges; give 1 to {}", whole, count, kMaxRanges));
}

std::optional<Error> EncodeRange(const KeyRange& range, v1::KeyRange& out) {
  out.set_prefix(range.prefix);
  out.set_start(range.start);
  out.set_end(range.end);
  return BadRange(range);
}

Result<Op> Op::Get(std::string_view key, bool omit_value, const ReadOptions& options) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  Op op{.options = {options.timeout}};
  v1::GetRequest& get = *op.request->mutable_get();
  get.set_key(std::string(key));
  get.set_omit_value(omit_value);
  get.set_accepts_parts(true);
  if (options.consistency == Consistency::kStale) get.set_consistency(v1::CONSISTENCY_STALE);
  return op;
}

Result<Op> Op::Put(std::string_view key, std::string_view value, const WriteOptions& options) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  if (auto oversized = Oversized(value)) return *std::move(oversized);
  if (HasFurtherTerms(options)) {
    v1::KeyWrite write;
    write.mutable_put()->set_value(std::string(value));
    return Write(key, std::move(write), options);
  }
  Op op = WriteOpWith(options);
  v1::PutRequest& put = *op.request->mutable_put();
  put.set_key(std::string(key));
  put.set_value(std::string(value));
  if (options.if_version) put.set_if_version(*options.if_version);
  return op;
}

Result<Op> Op::Delete(std::string_view key, const WriteOptions& options) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  if (HasFurtherTerms(options)) {
    v1::KeyWrite write;
    write.mutable_delete_();
    return Write(key, std::move(write), options);
  }
  Op op = WriteOpWith(options);
  v1::DeleteRequest& deletion = *op.request->mutable_delete_();
  deletion.set_key(std::string(key));
  if (options.if_version) deletion.set_if_version(*options.if_version);
  return op;
}

Result<Op> Op::Increment(std::string_view key, int64_t by, const WriteOptions& options) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  if (options.if_version || HasFurtherTerms(options)) {
    v1::KeyWrite write;
    write.mutable_increment()->set_by(by);
    return Write(key, std::move(write), options);
  }
  Op op = WriteOpWith(options);
  op.request->mutable_increment()->set_key(std::string(key));
  op.request->mutable_increment()->set_by(by);
  return op;
}

Result<Op> Op::Touch(std::string_view key, const WriteOptions& options) {
  v1::KeyWrite write;
  write.mutable_touch();
  return Write(key, std::move(write), options);
}

Result<Op> Op::Append(std::string_view log, std::string_view value, const AppendOptions& options) {
  if (auto bad = BadLog(log)) return *std::move(bad);
  if (auto oversized = Oversized(value)) return *std::move(oversized);
  v1::KeyWrite write;
  write.mutable_append()->add_values(std::string(value));
  return Write(
      log, std::move(write),
      {.timeout = options.timeout, .request_id = options.request_id, .expiry = options.expiry});
}

Result<Op> Op::Write(std::string_view key, v1::KeyWrite write, const WriteOptions& options) {
  if (auto bad = BadKey(key)) return *std::move(bad);
  auto complete = WithTerms(std::move(write), options);
  if (!complete.ok()) return complete.error();
  Op op = WriteOpWith(options);
  op.request->mutable_write()->set_key(std::string(key));
  *op.request->mutable_write()->mutable_write() = *std::move(complete);
  return op;
}

Result<Op> Op::Batch(const std::vector<BatchItem>& items, const RepeatOptions& options) {
  if (items.empty()) return NoItems("batch");
  if (std::ranges::any_of(items, IsRangeCheck)) {
    return BadRequest("a batch cannot check a range; use a transaction");
  }
  Op op{.options = options};
  if (auto bad = AddItems("batch", items, *op.request->mutable_batch())) return *std::move(bad);
  return op;
}

Result<Op> Op::Transact(const std::vector<BatchItem>& items, const RepeatOptions& options,
                        const std::vector<std::string>& stamps) {
  if (items.empty() && stamps.empty()) return NoItems("transaction");
  Op op{.options = options};
  v1::TransactRequest& request = *op.request->mutable_transact();
  if (auto bad = AddItems("transaction", items, request)) return *std::move(bad);
  if (auto bad = AddRangeChecks(items, stamps, request)) return *std::move(bad);
  return op;
}

Result<Op> Op::Read(const std::vector<std::string>& keys, bool omit_values,
                    const CallOptions& options, size_t most_keys) {
  Op op{.options = {options.timeout}};
  op.request->mutable_read()->set_omit_values(omit_values);
  op.request->mutable_read()->set_accepts_parts(true);
  absl::flat_hash_map<std::string_view, size_t> distinct;
  uint64_t key_bytes = 0;
  for (const std::string& key : keys) {
    if (auto bad = BadKey(key)) return *std::move(bad);
    const auto [known, is_new] = distinct.try_emplace(key, distinct.size());
    op.positions.push_back(known->second);
    if (!is_new) continue;
    op.request->mutable_read()->add_keys(key);
    key_bytes += key.size();
  }
  if (distinct.size() > most_keys) {
    return BadRequest(fmt::format("an atomic read has 1 to {} keys, this one has {}", most_keys,
                                  distinct.size()));
  }
  if (key_bytes > kMaxBatchBytes) {
    return BadRequest(fmt::format("the keys of an atomic read are {}, the limit is {}",
                                  FormatBytesBeside(key_bytes, kMaxBatchBytes),
                                  FormatBytes(kMaxBatchBytes)));
  }
  if (distinct.size() == keys.size()) op.positions.clear();
  return op;
}

bool AsksForOneState(const ScanOptions& options) {
  const bool by_default = options.consistency != Consistency::kStale && !options.partition;
  return options.snapshot.empty() && options.atomic.value_or(by_default);
}

Result<Op> Op::Scan(const KeyRange& range, const ScanOptions& options) {
  if (auto bad = BadScan(range, options)) return *std::move(bad);
  Op op{.options = {options.timeout}};
  v1::ScanRequest& scan = *op.request->mutable_scan();
  scan.set_prefix(range.prefix);
  scan.set_start(range.start);
  scan.set_end(range.end);
  scan.set_after(options.after);
  scan.set_reverse(options.reverse);
  scan.set_snapshot(options.snapshot);
  scan.set_atomic(AsksForOneState(options));
  op.requires_atomic_page = scan.atomic() && options.atomic == true;
  scan.set_accepts_parts(true);
  scan.set_limit(options.limit);
  scan.set_max_bytes(options.max_bytes);
  scan.set_want(WantToProto(options.want));
  if (options.consistency == Consistency::kStale) scan.set_consistency(v1::CONSISTENCY_STALE);
  if (options.partition) scan.set_partition(options.partition->value);
  return op;
}

Result<Op> Op::ReadEvents(std::string_view log, std::optional<uint64_t> after, uint32_t limit,
                          uint32_t max_bytes, const CallOptions& options) {
  if (auto bad = BadLog(log)) return *std::move(bad);
  if (limit == 0) return BadRequest("0 events are asked for; ask for 1 or more");
  Op op{.options = {options.timeout}};
  v1::ReadEventsRequest& read = *op.request->mutable_read_events();
  read.set_log(std::string(log));
  if (after) read.set_after(*after);
  read.set_limit(limit);
  read.set_max_bytes(max_bytes);
  return op;
}

Result<Op> Op::TrimEvents(std::string_view log, uint64_t through, uint64_t from,
                          const CallOptions& options) {
  if (auto bad = BadLog(log)) return *std::move(bad);
  Op op{.options = {options.timeout}};
  v1::TrimEventsRequest& trim = *op.request->mutable_trim_events();
  trim.set_log(std::string(log));
  trim.set_through(through);
  trim.set_from(from);
  return op;
}

std::string_view Op::name() const {
  const v1::KeyWrite& write = request->write().write();
  if (request->has_get()) return "get";
  if (request->has_put() || write.has_put()) return "put";
  if (request->has_delete_() || write.has_delete_()) return "delete";
  if (request->has_increment() || write.has_increment()) return "increment";
  if (write.has_touch()) return "touch";
  if (write.has_append()) return "append";
  if (request->has_read_events()) return "events";
  if (request->has_trim_events()) return "trim";
  if (write.has_edit()) return "edit";
  if (write.has_draft()) return "draft";
  if (request->has_batch()) return "batch";
  if (request->has_transact()) return "transact";
  return request->has_read() ? "read" : "scan";
}

const std::string& Op::key() const {
  if (request->has_get()) return request->get().key();
  if (request->has_put()) return request->put().key();
  if (request->has_delete_()) return request->delete_().key();
  if (request->has_increment()) return request->increment().key();
  if (request->has_batch()) return request->batch().items(0).key();
  if (request->has_write()) return request->write().key();
  if (request->has_transact()) return request->transact().items(0).key();
  if (request->has_read_events()) return request->read_events().log();
  if (request->has_trim_events()) return request->trim_events().log();
  if (request->has_read()) {
    const v1::ReadRequest& read = request->read();
    if (!read.keys().empty()) return read.keys(0);
    return std::max(read.ranges(0).prefix(), read.ranges(0).start());
  }
  // Any node can serve a scan. Routing by this key spreads scans over the nodes. If the scanned
  // keys share a {tag}, and thus a partition, it also sends the scan to that partition's owner.
  return request->scan().start().empty() ? request->scan().prefix() : request->scan().start();
}

void Op::SetId(const RequestId& id) const {
  if (request->has_trim_events()) return;
  v1::RequestId& field = IdIn(*request);
  field.set_client(id.client);
  field.set_sequence(id.sequence);
  field.set_done_below(id.done_below);
  field.set_base(id.base);
}

}  // namespace kvd::client

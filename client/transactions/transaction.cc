#include "client/transaction.h"

#include <utility>

#include "client/codec/own_errors.h"
#include "client/lock.h"
#include "client/transactions/transaction_run.h"

namespace kvd::client {

Result<std::optional<std::string>> Transaction::Get(std::string_view key) {
  auto values = GetMany({std::string(key)});
  if (!values.ok()) return values.error();
  return std::move(values->front());
}

Result<std::vector<std::optional<std::string>>> Transaction::GetMany(
    const std::vector<std::string>& keys) {
  std::vector<std::string> stored;
  for (const std::string& key : keys) {
    const auto own = run_.effects_.written.find(key);
    if (own == run_.effects_.written.end() || IsIncrement(own->second)) stored.push_back(key);
  }
  if (!run_.error_) run_.error_ = run_.Read(stored);
  if (run_.error_) return *run_.error_;
  std::vector<std::optional<std::string>> values;
  for (const std::string& key : keys) {
    auto value = ValueOf(key);
    if (!value.ok()) return run_.error_.emplace(value.error());
    values.push_back(*std::move(value));
  }
  return values;
}

Result<std::optional<std::string>> Transaction::ValueOf(const std::string& key) const {
  const auto own = run_.effects_.written.find(key);
  const bool is_written = own != run_.effects_.written.end();
  if (is_written && !IsIncrement(own->second)) return own->second.value;
  const std::optional<Entry>& entry = *run_.Seen(key);
  auto value = entry ? std::optional(entry->value) : std::nullopt;
  if (!is_written) return value;
  const auto sum = SumOf(key, value, own->second.by);
  if (!sum.ok()) return sum.error();
  return std::optional(std::to_string(*sum));
}

Result<std::vector<ScanEntry>> Transaction::Scan(const KeyRange& range,
                                                 const TransactionScanOptions& options) {
  if (run_.error_) return *run_.error_;
  auto entries = run_.Scan(range, options, /*most=*/UINT64_MAX);
  if (!entries.ok()) run_.Fail(entries.error());
  return entries;
}

Result<uint64_t> Transaction::DeleteRange(const KeyRange& range) {
  if (range == KeyRange()) {
    run_.Fail(BadRequest("the prefix is empty, which would delete all keys; give at least 1 byte"));
  }
  if (run_.error_) return *run_.error_;
  const auto entries =
      run_.Scan(range, {.limit = kMaxBatchItems + 1, .keys_only = true}, /*most=*/kMaxBatchItems);
  if (!entries.ok()) return run_.error_.emplace(entries.error());
  for (const ScanEntry& entry : *entries) Delete(entry.key);
  return entries->size();
}

void Transaction::Put(std::string_view key, std::string_view value, Expiry expiry) {
  run_.effects_.written[std::string(key)] = {
      .key = std::string(key), .value = std::string(value), .expiry = expiry};
}

void Transaction::Delete(std::string_view key) {
  run_.effects_.written[std::string(key)] = {.key = std::string(key)};
}

void Transaction::Increment(std::string_view key, int64_t by) {
  const BatchItem nothing{
      .key = std::string(key), .action = BatchItem::Action::kIncrement, .by = 0};
  BatchItem& item = run_.effects_.written.try_emplace(nothing.key, nothing).first->second;
  const auto sum = SumOf(key, IsIncrement(item) ? std::to_string(item.by) : item.value, by);
  if (!sum.ok()) return run_.Fail(sum.error());
  if (IsIncrement(item)) {
    item.by = *sum;
  } else {
    item.value = std::to_string(*sum);
  }
}

void Transaction::Append(std::string_view log, std::string_view value, Expiry expiry) {
  run_.effects_.appended.push_back({.key = std::string(log),
                                    .value = std::string(value),
                                    .expiry = expiry,
                                    .action = BatchItem::Action::kAppend});
}

void Transaction::Require(const Lock& lock) {
  const BatchItem guard = lock.guard();
  const auto required =
      run_.effects_.locks.try_emplace(guard.key, guard.if_value.value_or("")).first;
  // Of two locks with the same key, at most one is held.
  if (required->second != guard.if_value) run_.Fail(LockLost(guard.key));
}

void Transaction::Discard() {
  run_.effects_.written.clear();
  run_.effects_.appended.clear();
}

}  // namespace kvd::client

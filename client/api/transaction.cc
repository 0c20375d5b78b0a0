#include "client/transaction.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "client/api/transaction_run.h"
#include "client/lock.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

bool IsIncrement(const BatchItem& item) {
  return item.action == BatchItem::Action::kIncrement;
}

Error CannotAdd(std::string_view key, std::string_view why) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kBadRequest,
          .message = fmt::format("increment of key {}: {}; not written", Quoted(key), why),
          .metadata = {{"field", "value"}}};
}

// Adds to a value as a node does.
Result<int64_t> SumOf(std::string_view key, const std::optional<std::string>& value, int64_t by) {
  if (!value) return by;
  int64_t number = 0;
  const char* const end = value->data() + value->size();
  const auto [stopped_at, error] = std::from_chars(value->data(), end, number);
  if (error != std::errc() || stopped_at != end) return CannotAdd(key, "the value is not a number");
  if (__builtin_add_overflow(number, by, &number)) return CannotAdd(key, "the sum overflows");
  return number;
}

}  // namespace

Result<std::optional<std::string>> Transaction::Get(std::string_view key) {
  auto values = GetMany({std::string(key)});
  if (!values.ok()) return values.error();
  return std::move(values->front());
}

Result<std::vector<std::optional<std::string>>> Transaction::GetMany(
    const std::vector<std::string>& keys) {
  std::vector<std::string> stored;
  for (const std::string& key : keys) {
    const auto own = run_.written_.find(key);
    if (own == run_.written_.end() || IsIncrement(own->second)) stored.push_back(key);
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
  const auto own = run_.written_.find(key);
  const bool is_written = own != run_.written_.end();
  if (is_written && !IsIncrement(own->second)) return own->second.value;
  const std::optional<Entry>& entry = run_.read_.at(key);
  auto value = entry ? std::optional(entry->value) : std::nullopt;
  if (!is_written) return value;
  const auto sum = SumOf(key, value, own->second.by);
  if (!sum.ok()) return sum.error();
  return std::optional(std::to_string(*sum));
}

void Transaction::Put(std::string_view key, std::string_view value, Expiry expiry) {
  run_.written_[std::string(key)] = {
      .key = std::string(key), .value = std::string(value), .expiry = expiry};
}

void Transaction::Delete(std::string_view key) {
  run_.written_[std::string(key)] = {.key = std::string(key)};
}

void Transaction::Increment(std::string_view key, int64_t by) {
  const BatchItem nothing{
      .key = std::string(key), .action = BatchItem::Action::kIncrement, .by = 0};
  BatchItem& item = run_.written_.try_emplace(nothing.key, nothing).first->second;
  const auto sum = SumOf(key, IsIncrement(item) ? std::to_string(item.by) : item.value, by);
  if (!sum.ok()) return run_.Fail(sum.error());
  if (IsIncrement(item)) {
    item.by = *sum;
  } else {
    item.value = std::to_string(*sum);
  }
}

void Transaction::Require(const Lock& lock) {
  const BatchItem guard = lock.guard();
  const auto required = run_.locks_.try_emplace(guard.key, guard.if_value.value_or("")).first;
  // Of two locks with the same key, at most one is held.
  if (required->second != guard.if_value) run_.Fail(LockLost(guard.key));
}

void Transaction::Discard() {
  run_.written_.clear();
}

}  // namespace kvd::client

#include "client/transactions/scanned_ranges.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "client/codec/own_errors.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

bool IsInRange(std::string_view key, const KeyRange& range) {
  return key.starts_with(range.prefix) && key >= range.start &&
         (range.end.empty() || key < range.end);
}

bool IsDeletion(const BatchItem& item) {
  return !item.value && !IsIncrement(item);
}

Error CannotAdd(std::string_view key, std::string_view why) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kBadRequest,
          .message = fmt::format("increment of key {}: {}; not written", Quoted(key), why),
          .metadata = {{"field", "value"}}};
}

}  // namespace

std::optional<Error> ScannedRanges::RefuseExcess(const StampedPages& pages) const {
  std::map<std::string, uint64_t> all = stamps_;
  all.insert(pages.stamps.begin(), pages.stamps.end());
  uint64_t keys = 0;
  for (const auto& [stamp, count] : all) keys += count;
  if (all.size() <= kMaxRanges && keys <= kMaxCheckedKeys) return std::nullopt;
  return BadRequest(fmt::format(
      "the scans of the transaction have more than {}, which is the limit; not written; scan "
      "less, or read from a snapshot",
      keys > kMaxCheckedKeys ? fmt::format("{} keys", kMaxCheckedKeys)
                             : fmt::format("{} pages of up to 3 MiB", kMaxRanges)));
}

void ScannedRanges::Add(KeyRange range, const TransactionScanOptions& options,
                        const StampedPages& pages) {
  stamps_.insert(pages.stamps.begin(), pages.stamps.end());
  for (const ScanEntry& entry : pages.entries) {
    std::optional<Entry>& known = entries_[entry.key];
    if (known || options.keys_only) continue;
    known = Entry{entry.value, entry.version};
  }
  if (!pages.is_complete) {
    if (pages.entries.empty()) return;
    const std::string& last = pages.entries.back().key;
    options.reverse ? range.start = last : range.end = last + '\0';
  }
  covered_.push_back(std::move(range));
}

const std::optional<Entry>* ScannedRanges::Find(const std::string& key) const {
  static const std::optional<Entry> absent;
  if (const auto found = entries_.find(key); found != entries_.end()) {
    return found->second ? &found->second : nullptr;
  }
  const auto covers = [&](const KeyRange& range) { return IsInRange(key, range); };
  return std::ranges::any_of(covered_, covers) ? &absent : nullptr;
}

uint64_t StoredKeysNeeded(const KeyRange& range, uint64_t limit, const OwnWrites& written) {
  uint64_t needed = std::min(limit, kMaxCheckedKeys + 1);
  for (const auto& [key, item] : written) {
    if (IsDeletion(item) && IsInRange(key, range)) ++needed;
  }
  return needed;
}

Result<std::vector<ScanEntry>> WithOwnWrites(std::vector<ScanEntry> stored, const KeyRange& range,
                                             const TransactionScanOptions& options,
                                             const OwnWrites& written) {
  std::map<std::string, std::optional<ScanEntry>> merged;  // nullopt: the key is not stored.
  for (ScanEntry& entry : stored) merged[entry.key].emplace(std::move(entry));
  for (const auto& [key, item] : written) {
    if (IsInRange(key, range)) merged.try_emplace(key);
    if (IsDeletion(item)) merged.erase(key);
  }
  std::vector<ScanEntry> entries;
  while (!merged.empty() && entries.size() < options.limit) {
    auto next = merged.extract(options.reverse ? std::prev(merged.end()) : merged.begin());
    std::optional<ScanEntry>& entry = next.mapped();
    const auto own = written.find(next.key());
    if (own == written.end()) {
      entries.push_back(*std::move(entry));
      continue;
    }
    std::string value = options.keys_only ? "" : own->second.value.value_or("");
    if (!options.keys_only && IsIncrement(own->second)) {
      const auto sum =
          SumOf(own->first, entry ? std::optional(entry->value) : std::nullopt, own->second.by);
      if (!sum.ok()) return sum.error();
      value = std::to_string(*sum);
    }
    entries.push_back({.key = own->first, .value = value, .value_bytes = value.size()});
  }
  return entries;
}

Result<int64_t> SumOf(std::string_view key, const std::optional<std::string>& value, int64_t by) {
  if (!value) return by;
  int64_t number = 0;
  const char* const end = value->data() + value->size();
  const auto [stopped_at, error] = std::from_chars(value->data(), end, number);
  if (error != std::errc() || stopped_at != end) return CannotAdd(key, "the value is not a number");
  if (__builtin_add_overflow(number, by, &number)) return CannotAdd(key, "the sum overflows");
  return number;
}

}  // namespace kvd::client

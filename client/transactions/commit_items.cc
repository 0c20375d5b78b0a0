#include "client/transactions/commit_items.h"

#include <fmt/format.h>

#include <string_view>

#include "client/codec/op.h"
#include "client/codec/own_errors.h"
#include "common/bytes.h"

namespace kvd::client {
namespace {

// A lock's guard has `if_value` already. If the run has read another value, the item must fail.
void CompareValuesWhileRoom(std::vector<BatchItem>& items, const KeyReads& read,
                            const KeyReads& unused) {
  uint64_t bytes = 0;
  for (const BatchItem& item : items) bytes += BytesOfItem(item);
  for (BatchItem& item : items) {
    if (item.action != BatchItem::Action::kCheck || !item.if_version) continue;
    const KeyRead& found = read.contains(item.key) ? read.at(item.key) : unused.at(item.key);
    if (!found.is_compared_by_value()) continue;
    const std::string& value = found.entry->value;
    if (!item.if_value && bytes + value.size() <= kMaxBatchBytes) {
      item.if_value = value;
      bytes += value.size();
    }
    if (item.if_value == value) item.if_version.reset();
  }
}

}  // namespace

bool KeyRead::IsConfirmedBy(const std::optional<Entry>& now) const {
  if (!now) return !entry;
  return now->version == version() ||
         (is_compared_by_value() && !now->has_parts && now->value == entry->value);
}

// The written keys come first, because the first key's partition decides the transaction.
Result<std::vector<BatchItem>> CommitItems(const RunEffects& effects, const KeyReads& read,
                                           const KeyReads& unused) {
  std::vector<BatchItem> items;
  std::map<std::string_view, size_t> indexes;  // Of the first item of each key.
  for (const BatchItem& item : effects.appended) {
    if (effects.written.contains(item.key)) {
      return BadRequest(
          fmt::format("the transaction appends to the event log {}, and also writes its counter, "
                      "which is the key of that name; not written; leave that key to the appends",
                      Quoted(item.key)));
    }
    indexes.try_emplace(item.key, items.size());
    items.push_back(item);
  }
  const auto item_of = [&](const std::string& key) -> BatchItem& {
    const auto [index, is_new] = indexes.try_emplace(key, items.size());
    if (is_new) items.push_back({.key = key, .action = BatchItem::Action::kCheck});
    return items[index->second];
  };
  for (const auto& [key, item] : effects.written) item_of(key) = item;
  for (const auto& [key, value] : effects.locks) item_of(key).if_value = value;
  for (const auto& [key, found] : read) item_of(key).if_version = found.version();
  for (const auto& [key, found] : unused) {
    if (!indexes.contains(key)) item_of(key).if_version = found.version();
  }
  CompareValuesWhileRoom(items, read, unused);
  return items;
}

}  // namespace kvd::client

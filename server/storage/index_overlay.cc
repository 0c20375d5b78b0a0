#include "server/storage/index_overlay.h"

#include <iterator>

#include "common/check.h"

namespace kvd::storage {

void IndexOverlay::Add(const StoreMemory& memory, PartitionId partition) {
  if (auto applied = memory.Applied(partition)) applied_.emplace(partition, *std::move(applied));
  for (const auto& [generation, table] : memory.TablesOf(partition)) {
    if (IsPartTable(generation)) continue;
    const auto rows = table.dirty();
    constexpr size_t kAhead = 16;
    for (size_t i = 0; i < rows.size(); ++i) {
      if (i + kAhead < rows.size()) __builtin_prefetch(rows[i + kAhead].get());
      Add({rows[i]->key(), partition, generation}, *rows[i]);
    }
  }
}

void IndexOverlay::Add(const IndexEntry& entry, const TableRow& row) {
  if (!window_.range.Contains(entry.key)) return;
  if (is_full()) {
    const auto last = std::prev(rows_.end());
    if (rows_.key_comp()(last->first, entry)) return;
    rows_.erase(last);
  }
  if (const auto head = row.head()) copied_bytes_ += head->bytes;
  rows_.emplace(Name{std::string(entry.key), entry.partition, entry.generation}, row.value());
}

StatusOr<AppliedRecord> IndexOverlay::Applied(PartitionId partition) const {
  const auto found = applied_.find(partition);
  if (found == applied_.end()) return below_->Applied(partition);
  return found->second;
}

StatusOr<bool> IndexOverlay::Visit(const KeyRange& range, Direction direction,
                                   const Visitor& visit) const {
  KVD_CHECK(range == window_.range && direction == window_.direction, "another window");
  auto next = rows_.begin();
  bool wants_more = true;
  const auto visit_rows_until = [&](decltype(next) end) -> Status {
    for (; wants_more && next != end; ++next) {
      const Name& name = next->first;
      if (!next->second) continue;
      KVD_ASSIGN_OR_RETURN(wants_more, visit({name.key, name.partition, name.generation}));
    }
    return OkStatus();
  };
  const auto merge = [&](const IndexEntry& entry) -> StatusOr<bool> {
    KVD_RETURN_IF_ERROR(visit_rows_until(rows_.upper_bound(entry)));
    if (!wants_more || (is_full() && next == rows_.end())) return false;
    if (rows_.contains(entry)) return true;
    KVD_ASSIGN_OR_RETURN(wants_more, visit(entry));
    return wants_more;
  };
  KVD_ASSIGN_OR_RETURN(const bool is_whole, below_->Visit(range, direction, merge));
  if (!is_whole) return false;
  KVD_RETURN_IF_ERROR(visit_rows_until(rows_.end()));
  return !wants_more || !is_full();
}

StatusOr<std::optional<StoredValue>> IndexOverlay::Get(const IndexEntry& entry, Cache cache) const {
  const auto found = rows_.find(entry);
  if (found == rows_.end()) return below_->Get(entry, cache);
  ++hits_;
  return found->second;
}

void IndexOverlay::PeekHeads(std::span<const IndexEntry> entries,
                             std::span<KnownHead> heads) const {
  below_->PeekHeads(entries, heads);
  for (size_t i = 0; i < entries.size(); ++i) {
    const auto found = rows_.find(entries[i]);
    if (found != rows_.end()) heads[i].emplace(HeadOf(found->second));
  }
}

}  // namespace kvd::storage

#include "server/storage/store_memory.h"

#include <algorithm>
#include <limits>
#include <variant>

#include "common/check.h"

namespace kvd::storage {
namespace {

// Approximate memory overhead of one session or one entry of the expiry index.
constexpr uint64_t kOverhead = 128;

// A partition is written back once this many keys were removed from its expiry index. Buffering the
// deletion of an expired key saves nothing, because the key is rarely written again. It only makes
// the write-back larger, which blocks readers for longer.
constexpr uint64_t kMaxRemovedDue = 64;

// Limit on one partition's dirty bytes. It bounds how long readers wait while these are copied out.
constexpr uint64_t kMaxDirtyOfPartition = uint64_t{2} << 20U;

// With several shards, eviction usually takes another shard's lock. It frees up to this many bytes
// more than needed, so that the next values fit without that lock.
constexpr uint64_t kMaxEvictedAhead = 16U << 10U;

void AddDirtyValues(PartitionId partition, Generation generation, ValueTable& table,
                    StoreBatch& batch) {
  const auto rows = table.TakeDirty();
  batch.changes().reserve(batch.changes().size() + rows.size());
  constexpr size_t kAhead = 8;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (i + kAhead < rows.size()) rows[i + kAhead]->Prefetch();
    const auto& row = rows[i];
    if (auto value = row->value()) {
      batch.Add(StoreBatch::Put{partition, generation, std::string(row->key()), *std::move(value),
                                row->is_stored()});
    } else {
      batch.Add(StoreBatch::Delete{partition, generation, std::string(row->key())});
    }
    row->MarkHandedOn();
  }
}

// Most writes to other partitions look up nothing, so heads would be kept in vain.
bool IsCountedExactly(const std::optional<AppliedRecord>& applied) {
  return applied && applied->size_estimate.all;
}

}  // namespace

void StoreMemory::Write(StoreBatch& batch) {
  const auto keep = [this](auto& change) {
    Partition& kept = Of(change.partition);
    kept.changed_at = ++changes_;
    if constexpr (requires { Keep(kept, change); }) {
      Keep(kept, change);
    } else {
      KVD_UNREACHABLE("a drop is for the store behind");
    }
    const bool is_listed = !overfull_.empty() && overfull_.back() == change.partition;
    if (!is_listed && IsOverfull(kept)) overfull_.push_back(change.partition);
  };
  for (StoreBatch::Change& change : batch.changes()) std::visit(keep, change);
  UpdateBudget();
}

void StoreMemory::Keep(Partition& kept, const StoreBatch::Put& put) {
  TableOf(kept, put.generation).Write(put.key, &put.value, put.is_overwrite);
}

void StoreMemory::Keep(Partition& kept, const StoreBatch::Delete& gone) {
  TableOf(kept, gone.generation).Write(gone.key, nullptr);
}

void StoreMemory::Keep(Partition& kept, StoreBatch::PutSession& put) {
  KeepSession(kept, {put.generation, put.session.client}, std::move(put.session.state));
}

void StoreMemory::Keep(Partition& kept, const StoreBatch::DeleteSession& gone) {
  KeepSession(kept, {gone.generation, gone.client}, std::nullopt);
}

void StoreMemory::Keep(Partition& kept, StoreBatch::SetDue& set) {
  if (!set.present) ++kept.removed_due;
  const uint64_t bytes = kOverhead + set.entry.key.size();
  if (!kept.due.insert_or_assign({set.generation, std::move(set.entry)}, set.present).second) {
    return;
  }
  kept.other_bytes += bytes;
  bytes_.dirty += bytes;
}

// Most transactions end before they are handed on. They then leave no tombstone behind.
void StoreMemory::Keep(Partition& kept, StoreBatch::SetTransaction& set) {
  const auto size_of = [](const auto& state) { return kOverhead + (state ? state->size() : 0); };
  if (const auto before = kept.transactions.extract({set.generation, set.index})) {
    kept.other_bytes -= size_of(before.mapped());
    bytes_.dirty -= size_of(before.mapped());
    if (before.mapped() && !set.state) return;
  }
  kept.other_bytes += size_of(set.state);
  bytes_.dirty += size_of(set.state);
  kept.transactions.emplace(std::pair(set.generation, set.index), std::move(set.state));
}

void StoreMemory::Keep(Partition& kept, StoreBatch::SetNote& set) {
  const auto [at, fresh] = kept.notes.try_emplace({set.generation, set.number});
  const uint64_t growth = (fresh ? kOverhead : 0) + set.state.size() - at->second.size();
  kept.other_bytes += growth;
  bytes_.dirty += growth;
  at->second = std::move(set.state);
}

void StoreMemory::Keep(Partition& kept, StoreBatch::SetApplied& set) {
  if (IsCountedExactly(kept.applied) && !set.record.size_estimate.all) {
    for (auto& [generation, table] : kept.values) table.ForgetHeads();
  }
  kept.applied = std::move(set.record);
  kept.is_applied_dirty = true;
}

void StoreMemory::KeepSession(Partition& kept, std::pair<Generation, uint64_t> client,
                              std::optional<std::string> state) {
  const auto size_of = [](const auto& one) { return kOverhead + (one ? one->size() : 0); };
  const auto [at, fresh] = kept.sessions.try_emplace(client);
  const uint64_t before = fresh ? 0 : size_of(at->second);
  kept.other_bytes += size_of(state) - before;
  bytes_.dirty += size_of(state) - before;
  at->second = std::move(state);
}

const ValueTable* StoreMemory::FindTable(PartitionId partition, Generation generation) const {
  const auto kept = partitions_.find(partition);
  if (kept == partitions_.end()) return nullptr;
  const auto table = kept->second.values.find(generation);
  return table == kept->second.values.end() ? nullptr : &table->second;
}

const TableRow* StoreMemory::Find(PartitionId partition, Generation generation,
                                  std::string_view key) const {
  const ValueTable* table = FindTable(partition, generation);
  return table == nullptr ? nullptr : table->Find(key);
}

std::optional<std::optional<StoredHead>> StoreMemory::FindHead(PartitionId partition,
                                                               Generation generation,
                                                               std::string_view key) const {
  const ValueTable* table = FindTable(partition, generation);
  if (table == nullptr) return std::nullopt;
  return table->FindHead(key);
}

std::optional<AppliedRecord> StoreMemory::Applied(PartitionId partition) const {
  const auto kept = partitions_.find(partition);
  return kept == partitions_.end() ? std::nullopt : kept->second.applied;
}

bool StoreMemory::HasChanged(PartitionId partition, uint64_t since) const {
  const auto kept = partitions_.find(partition);
  return kept != partitions_.end() && kept->second.changed_at > since;
}

const AppliedRecord* StoreMemory::UnchangedApplied(PartitionId partition, uint64_t since) const {
  const auto kept = partitions_.find(partition);
  if (kept == partitions_.end() || kept->second.changed_at > since) return nullptr;
  return kept->second.applied ? &*kept->second.applied : nullptr;
}

const ValueTable* StoreMemory::UnchangedTable(PartitionId partition, Generation generation,
                                              uint64_t since) const {
  const auto kept = partitions_.find(partition);
  if (kept == partitions_.end() || kept->second.changed_at > since) return nullptr;
  const auto table = kept->second.values.find(generation);
  return table == kept->second.values.end() ? nullptr : &table->second;
}

void StoreMemory::Bypass(PartitionId partition) {
  Of(partition).changed_at = std::numeric_limits<uint64_t>::max();
}

// `value` never hides a write that happened after it was read. If that write is still in memory,
// the table keeps its row. If it has gone to the backing store, `epoch_` has changed.
void StoreMemory::Remember(PartitionId partition, Generation generation, std::string_view key,
                           const std::optional<StoredValue>& value, uint64_t as_of) {
  if (as_of != epoch_ || handing_on_ || budget_.is_over_cache_limit()) return;
  Partition& kept = Of(partition);
  TableOf(kept, generation).Remember(key, value ? &*value : nullptr);
  OnCacheGrown(kept);
}

void StoreMemory::Forget(PartitionId partition) {
  ++epoch_;
  Partition& kept = Of(partition);
  kept.changed_at = ++changes_;
  if (!kept.is_applied_dirty) kept.applied.reset();
  auto& tables = kept.values;
  for (auto& [generation, table] : tables) {
    table.EvictDownTo(0);
    table.ForgetHeads();
  }
  std::erase_if(tables, [](const auto& each) { return each.second.empty(); });
  UpdateBudget();
}

bool StoreMemory::IsHandedOn(PartitionId partition) const {
  const auto kept = partitions_.find(partition);
  if (kept == partitions_.end()) return true;
  return handing_on_ != partition && !kept->second.is_applied_dirty &&
         DirtyBytesOf(kept->second) == 0;
}

std::vector<PartitionId> StoreMemory::DirtyAmong(std::span<const PartitionId> partitions) const {
  std::vector<PartitionId> dirty;
  for (const PartitionId partition : partitions) {
    if (!IsHandedOn(partition)) dirty.push_back(partition);
  }
  return dirty;
}

size_t StoreMemory::QuickToHandOn(std::span<const PartitionId> dirty, uint64_t& bytes) const {
  size_t count = 0;
  for (; count < dirty.size() && bytes <= limits_.dirty_bytes / 128; ++count) {
    bytes += DirtyBytesOf(partitions_.at(dirty[count]));
  }
  return count;
}

StoreBatch StoreMemory::TakeChanges(PartitionId partition) {
  Partition& kept = Of(partition);
  handing_on_bytes_ = DirtyBytesOf(kept) - kept.other_bytes;
  StoreBatch batch;
  if (std::exchange(kept.is_applied_dirty, false)) {
    batch.Add(StoreBatch::SetApplied{partition, *kept.applied});
  }
  for (auto& [client, state] : std::exchange(kept.sessions, {})) {
    if (state) {
      batch.Add(
          StoreBatch::PutSession{partition, client.first, {client.second, *std::move(state)}});
    } else {
      batch.Add(StoreBatch::DeleteSession{partition, client.first, client.second});
    }
  }
  for (auto& [name, state] : std::exchange(kept.transactions, {})) {
    batch.Add(StoreBatch::SetTransaction{partition, name.first, name.second, std::move(state)});
  }
  for (auto& [name, state] : std::exchange(kept.notes, {})) {
    batch.Add(StoreBatch::SetNote{partition, name.first, name.second, std::move(state)});
  }
  for (auto& [generation, table] : kept.values) AddDirtyValues(partition, generation, table, batch);
  for (const auto& [entry, present] : std::exchange(kept.due, {})) {
    batch.Add(StoreBatch::SetDue{partition, entry.first, entry.second, present});
  }
  bytes_.dirty -= std::exchange(kept.other_bytes, 0);
  kept.removed_due = 0;
  UpdateBudget();
  if (batch.empty()) return batch;
  handing_on_ = partition;
  ++epoch_;
  return batch;
}

void StoreMemory::OnHandedOn() {
  ++epoch_;
  Partition& kept = Of(*std::exchange(handing_on_, std::nullopt));
  // The pieces of a few large values would push out all other rows.
  for (auto& [generation, table] : kept.values) {
    if (IsPartTable(generation)) table.EvictNewLargeRows(handing_on_bytes_);
  }
  handing_on_bytes_ = 0;
  OnCacheGrown(kept);
}

std::optional<PartitionId> StoreMemory::NextOverfull() {
  if (overfull_.empty()) return std::nullopt;
  const PartitionId partition = overfull_.back();
  overfull_.pop_back();
  return partition;
}

std::optional<PartitionId> StoreMemory::NextInTurn() {
  if (turns_.empty()) return std::nullopt;
  return turns_[hand_on_turn_++ % turns_.size()];
}

StoreMemory::Partition& StoreMemory::Of(PartitionId partition) {
  const auto [at, fresh] = partitions_.try_emplace(partition);
  if (fresh) turns_.push_back(partition);
  return at->second;
}

ValueTable& StoreMemory::TableOf(Partition& kept, Generation generation) {
  return kept.values.try_emplace(generation, bytes_, limits_.hash_seed).first->second;
}

uint64_t StoreMemory::DirtyBytesOf(const Partition& kept) {
  uint64_t bytes = kept.other_bytes;
  for (const auto& [generation, table] : kept.values) bytes += table.dirty_bytes();
  return bytes;
}

bool StoreMemory::IsOverfull(const Partition& kept) const {
  return DirtyBytesOf(kept) > std::min(limits_.dirty_bytes / 4, kMaxDirtyOfPartition) ||
         kept.removed_due >= kMaxRemovedDue;
}

// REQUIRES: the backing store has all clean rows of `kept`.
void StoreMemory::OnCacheGrown(Partition& kept) {
  for (auto& [generation, table] : kept.values) table.EvictDownTo(ValueTable::kMaxCleanRows);
  Evict();
  UpdateBudget();
}

bool StoreMemory::Evict() {
  if (budget_.evicting_shard() != shard_) return true;
  const uint64_t of_others = budget_.cached_bytes() - in_budget_.cached();
  const auto cached = [&] { return of_others + CountedBytes().cached(); };
  if (cached() <= limits_.cache_bytes) return true;
  const uint64_t ahead =
      budget_.shards_ == 1 ? 0 : std::min(limits_.cache_bytes / 256, kMaxEvictedAhead);
  // The backing store does not have the rows yet that are being handed on.
  while (cached() > limits_.cache_bytes - ahead && evict_turn_ < turns_.size() &&
         handing_on_ != turns_[evict_turn_]) {
    if (!EvictNext(partitions_.at(turns_[evict_turn_]))) ++evict_turn_;
  }
  UpdateBudget();
  if (evict_turn_ < turns_.size()) return handing_on_ != turns_[evict_turn_];
  evict_turn_ = 0;
  budget_.evicting_shard_ = (shard_ + 1) % budget_.shards_;
  return true;
}

bool StoreMemory::EvictNext(Partition& kept) const {
  const uint64_t heads = budget_.heads_ - in_budget_.heads + bytes_.heads;
  const bool keeps_heads = limits_.hash_seed != 0 && IsCountedExactly(kept.applied) &&
                           heads + HeadTable::kEntryBytes <= limits_.cache_bytes / 3 * 2;
  for (auto& [generation, table] : kept.values) {
    if (table.EvictNext(keeps_heads && !IsPartTable(generation))) return true;
  }
  return false;
}

TableBytes StoreMemory::CountedBytes() const {
  TableBytes counted = bytes_;
  counted.clean -= std::min(counted.clean, handing_on_bytes_);
  return counted;
}

// A negative difference wraps around, and so subtracts.
void StoreMemory::UpdateBudget() {
  const TableBytes now = CountedBytes();
  const TableBytes before = std::exchange(in_budget_, now);
  if (now.dirty != before.dirty) budget_.dirty_ += now.dirty - before.dirty;
  if (now.cached() != before.cached()) budget_.cached_ += now.cached() - before.cached();
  if (now.heads != before.heads) budget_.heads_ += now.heads - before.heads;
}

}  // namespace kvd::storage

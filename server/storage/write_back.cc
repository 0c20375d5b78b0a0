#include "server/storage/write_back.h"

#include <algorithm>
#include <deque>
#include <limits>
#include <set>
#include <utility>
#include <variant>

#include "common/check.h"
#include "common/partition_shard.h"
#include "server/storage/index_overlay.h"
#include "server/storage/index_reader.h"
#include "server/storage/range_reader.h"

namespace kvd::storage {
namespace {

// A reader of more entries or bytes than this waits until all buffered writes are handed on.
constexpr size_t kMaxOverlay = 4096;
constexpr uint64_t kMaxOverlayBytes = 4U << 20U;

bool DropsSomething(const StoreBatch& batch) {
  return std::ranges::any_of(batch.changes(), [](const StoreBatch::Change& change) {
    return std::holds_alternative<StoreBatch::DropGeneration>(change) ||
           std::holds_alternative<StoreBatch::DropPartition>(change);
  });
}

PartitionId PartitionChangedBy(const StoreBatch::Change& change) {
  return std::visit([](const auto& one) { return one.partition; }, change);
}

}  // namespace

// A thread that holds `mu` takes no other lock. Several `hand_on_mu` are taken in the order of
// shards, and before `behind_mu_`. The alignment keeps shards out of each other's cache lines.
struct alignas(64) WriteBackStore::Shard {
  Shard(MemoryBudget& budget, uint32_t number) : memory(budget, number) {}

  // Finds a row, and counts that as a read of it.
  [[nodiscard]] const TableRow* Read(PartitionId partition, Generation generation,
                                     std::string_view key) ABSL_SHARED_LOCKS_REQUIRED(mu) {
    const TableRow* row = memory.Find(partition, generation, key);
    if (row == nullptr) return nullptr;
    row->MarkRead();
    hits.fetch_add(1, std::memory_order_relaxed);
    return row;
  }

  absl::Mutex mu;  // No disk I/O inside.
  std::atomic<uint64_t> hits = 0;
  std::atomic<uint64_t> misses = 0;
  StoreMemory memory ABSL_GUARDED_BY(mu);

  absl::Mutex turnstile;   // For `hand_on_mu`, as `turnstile_` is for `behind_mu_`.
  absl::Mutex hand_on_mu;  // Held while changes are on their way to the backing store.
  Status handed_on ABSL_GUARDED_BY(hand_on_mu);  // After an error, changes stay in `memory`.
};

// What a reader of the key index knows of one shard.
struct WriteBackStore::ShardView {
  // Call it after the backing store's reader was opened. It saves a lock for each partition.
  void CopyApplied() {
    if (partitions.empty()) return;
    applied.reserve(partitions.size());
    const absl::ReaderMutexLock lock(&shard->mu);
    for (const PartitionId partition : partitions) {
      const AppliedRecord* record = shard->memory.UnchangedApplied(partition, changes);
      if (record != nullptr) applied.emplace_back(partition, *record);
    }
  }

  // Quickest if partitions are asked for in their order.
  [[nodiscard]] const AppliedRecord* FindApplied(PartitionId partition) const {
    if (next == applied.size() || applied[next].first != partition) {
      const auto is_before = [&](const auto& one) { return one.first < partition; };
      next =
          static_cast<size_t>(std::ranges::partition_point(applied, is_before) - applied.begin());
      if (next == applied.size() || applied[next].first != partition) return nullptr;
    }
    return &applied[next++].second;
  }

  Shard* shard = nullptr;
  std::vector<PartitionId> partitions;  // Sorted.
  uint64_t changes = 0;                 // From before the partitions were handed on.
  uint64_t epoch = 0;                   // From before the backing store's reader was opened.
  std::vector<std::pair<PartitionId, AppliedRecord>> applied;
  mutable size_t next = 0;  // In `applied`.
};

// Answers from memory for the partitions that have not changed since `behind` was opened.
class WriteBackStore::CachedIndex final : public IndexReader {
 public:
  CachedIndex(const WriteBackStore& store, std::unique_ptr<IndexReader> behind,
              std::vector<ShardView> views)
      : store_(store), behind_(std::move(behind)), views_(std::move(views)) {}

  [[nodiscard]] bool Covers(PartitionId partition) const override {
    return behind_->Covers(partition);
  }

  [[nodiscard]] StatusOr<AppliedRecord> Applied(PartitionId partition) const override {
    const ShardView& view = views_[store_.ShardNumberOf(partition)];
    if (const AppliedRecord* record = view.FindApplied(partition)) return *record;
    return behind_->Applied(partition);
  }

  [[nodiscard]] StatusOr<bool> Visit(const KeyRange& range, Direction direction,
                                     const Visitor& visit) const override {
    return behind_->Visit(range, direction, visit);
  }

  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(const IndexEntry& entry,
                                                         Cache cache) const override {
    const auto& [key, partition, generation] = entry;
    const ShardView& view = views_[store_.ShardNumberOf(partition)];
    {
      const absl::ReaderMutexLock lock(&view.shard->mu);
      const TableRow* row = view.shard->memory.Find(partition, generation, key);
      if (row != nullptr && !view.shard->memory.HasChanged(partition, view.changes)) {
        if (cache == Cache::kFill) row->MarkRead();
        ++hits_;
        return row->value();
      }
    }
    auto value = behind_->Get(entry, cache);
    if (value.ok() && cache == Cache::kFill) {
      store_.Remember(partition, generation, key, *value, view.epoch);
    }
    return value;
  }

  [[nodiscard]] uint64_t hits() const override { return hits_; }

  void PeekHeads(std::span<const IndexEntry> entries, std::span<KnownHead> heads) const override {
    for (uint32_t shard = 0; shard < views_.size(); ++shard)
      PeekHeadsOfShard(shard, entries, heads);
  }

  // The cache has all keys of a partition if it has as many as the partition has counted.
  [[nodiscard]] std::optional<AppliedRecord> VisitCached(PartitionId partition,
                                                         CachedVisitor visit) const override {
    Shard& shard = store_.ShardOf(partition);
    const absl::ReaderMutexLock lock(&shard.mu);
    const uint64_t now = shard.memory.changes();
    const AppliedRecord* applied = shard.memory.UnchangedApplied(partition, now);
    if (applied == nullptr || !applied->size_estimate.all) return std::nullopt;
    const uint64_t keys = applied->size_estimate.all->keys;
    const ValueTable* table = shard.memory.UnchangedTable(partition, applied->generation, now);
    const auto rows = table != nullptr ? table->rows() : std::span<const ValueTable::OwnedRow>();
    if (rows.size() < keys || VisitRows(rows, applied->time, visit) != keys) return std::nullopt;
    return *applied;
  }

 private:
  // Returns the number of keys that it has visited. Other rows record that a key is absent.
  static uint64_t VisitRows(std::span<const ValueTable::OwnedRow> rows, UnixMillis time,
                            CachedVisitor visit) {
    constexpr size_t kAhead = 8;
    uint64_t keys = 0;
    for (size_t i = 0; i < rows.size(); ++i) {
      if (i + kAhead < rows.size()) __builtin_prefetch(rows[i + kAhead].get());
      const std::optional<StoredHead> head = rows[i]->head();
      if (!head) continue;
      visit(rows[i]->key(), *head, time);
      ++keys;
    }
    return keys;
  }

  // The first pass starts to load the slots of all keys, so that the CPU waits for them together.
  void PeekHeadsOfShard(uint32_t shard, std::span<const IndexEntry> entries,
                        std::span<KnownHead> heads) const {
    const ShardView& view = views_[shard];
    std::vector<std::pair<size_t, const ValueTable*>> lookups;
    lookups.reserve(entries.size());
    const absl::ReaderMutexLock lock(&view.shard->mu);
    for (size_t i = 0; i < entries.size(); ++i) {
      const auto& [key, partition, generation] = entries[i];
      if (store_.ShardNumberOf(partition) != shard) continue;
      const auto* table = view.shard->memory.UnchangedTable(partition, generation, view.changes);
      if (table == nullptr) continue;
      table->Prefetch(key);
      lookups.emplace_back(i, table);
    }
    for (const auto& [i, table] : lookups) heads[i] = table->FindHead(entries[i].key);
  }

  const WriteBackStore& store_;
  const std::unique_ptr<IndexReader> behind_;
  const std::vector<ShardView> views_;
  mutable uint64_t hits_ = 0;
};

WriteBackStore::WriteBackStore(Store& behind, MemoryLimits limits, uint32_t shards)
    : behind_(behind), shard_count_(shards), budget_(limits, shards) {
  KVD_CHECK(shards > 0, "a store needs at least one shard");
  for (uint32_t number = 0; number < shards; ++number) {
    shards_.push_back(std::make_unique<Shard>(budget_, number));
  }
}

WriteBackStore::~WriteBackStore() = default;

uint32_t WriteBackStore::ShardNumberOf(PartitionId partition) const {
  return ShardOfPartition(partition, shard_count_);
}

WriteBackStore::Shard& WriteBackStore::ShardOf(PartitionId partition) const {
  return *shards_[ShardNumberOf(partition)];
}

void WriteBackStore::CountPuts(const StoreBatch& batch) {
  uint64_t bytes = 0;
  for (const StoreBatch::Change& change : batch.changes()) {
    const auto* put = std::get_if<StoreBatch::Put>(&change);
    if (put != nullptr) bytes += put->key.size() + put->value.value.size();
  }
  put_bytes_.fetch_add(bytes, std::memory_order_relaxed);
}

Status WriteBackStore::Write(StoreBatch batch) {
  CountPuts(batch);
  if (shard_count_ == 1 || batch.empty()) return WriteTo(*shards_.front(), batch);
  return WriteToShards(batch);
}

Status WriteBackStore::WriteToShards(StoreBatch& batch) {
  const auto shard_of = [this](const StoreBatch::Change& change) {
    return ShardNumberOf(PartitionChangedBy(change));
  };
  const uint32_t first = shard_of(batch.changes().front());
  const auto is_of_first = [&](const StoreBatch::Change& one) { return shard_of(one) == first; };
  if (std::ranges::all_of(batch.changes(), is_of_first)) return WriteTo(*shards_[first], batch);

  std::vector<StoreBatch> parts(shard_count_);
  for (StoreBatch::Change& change : batch.changes()) {
    StoreBatch& part = parts[shard_of(change)];
    if (batch.is_bulk()) part.MarkBulk();
    part.changes().push_back(std::move(change));
  }
  for (uint32_t number = 0; number < shard_count_; ++number) {
    if (parts[number].empty()) continue;
    KVD_RETURN_IF_ERROR(WriteTo(*shards_[number], parts[number]));
  }
  return OkStatus();
}

Status WriteBackStore::WriteTo(Shard& shard, StoreBatch& batch) {
  if (batch.is_bulk() || DropsSomething(batch)) return WriteThrough(shard, std::move(batch));
  std::optional<PartitionId> overfull;
  {
    const absl::MutexLock lock(&shard.mu);
    shard.memory.Write(batch);
    overfull = shard.memory.NextOverfull();
  }
  while (overfull) {
    KVD_RETURN_IF_ERROR(HandOn(*overfull));
    const absl::MutexLock lock(&shard.mu);
    overfull = shard.memory.NextOverfull();
  }
  while (budget_.is_over_dirty_limit()) KVD_RETURN_IF_ERROR(HandOnInTurn());
  return OkStatus();
}

Status WriteBackStore::WriteThrough(Shard& shard, StoreBatch batch) {
  std::set<PartitionId> partitions;
  for (const StoreBatch::Change& change : batch.changes()) {
    partitions.insert(PartitionChangedBy(change));
  }
  for (const PartitionId partition : partitions) KVD_RETURN_IF_ERROR(HandOn(partition));
  shard.turnstile.Lock();
  const absl::MutexLock in_order(&shard.hand_on_mu);
  shard.turnstile.Unlock();
  {
    const absl::MutexLock lock(&shard.mu);
    for (const PartitionId partition : partitions) shard.memory.Bypass(partition);
  }
  shard.handed_on = WriteBehind(std::move(batch));
  KVD_RETURN_IF_ERROR(shard.handed_on);
  const absl::MutexLock lock(&shard.mu);
  for (const PartitionId partition : partitions) shard.memory.Forget(partition);
  return OkStatus();
}

Status WriteBackStore::WriteBehind(StoreBatch batch) const {
  turnstile_.Lock();
  const absl::MutexLock one_at_a_time(&behind_mu_);
  turnstile_.Unlock();
  if (handed_on_.ok()) handed_on_ = behind_.Write(std::move(batch));
  return handed_on_;
}

Status WriteBackStore::HandOn(PartitionId partition) const {
  Shard& shard = ShardOf(partition);
  {
    const absl::ReaderMutexLock lock(&shard.mu);
    if (shard.memory.IsHandedOn(partition)) return OkStatus();
  }
  shard.turnstile.Lock();
  const absl::MutexLock in_order(&shard.hand_on_mu);
  shard.turnstile.Unlock();
  KVD_RETURN_IF_ERROR(shard.handed_on);
  StoreBatch batch;
  {
    const absl::MutexLock lock(&shard.mu);
    batch = shard.memory.TakeChanges(partition);
  }
  if (batch.empty()) return OkStatus();
  shard.handed_on = WriteBehind(std::move(batch));
  KVD_RETURN_IF_ERROR(shard.handed_on);
  {
    const absl::MutexLock lock(&shard.mu);
    shard.memory.OnHandedOn();
  }
  TrimCache();
  return OkStatus();
}

Status WriteBackStore::HandOnInTurn() {
  Shard& shard = *shards_[hand_on_turn_++ % shard_count_];
  shard.mu.Lock();
  const std::optional<PartitionId> next = shard.memory.NextInTurn();
  shard.mu.Unlock();
  return next ? HandOn(*next) : OkStatus();
}

Status WriteBackStore::HandOnAll() const {
  std::vector<PartitionId> partitions;
  for (const auto& each : shards_) {
    Shard& shard = *each;
    const absl::ReaderMutexLock lock(&shard.mu);
    for (const PartitionId partition : shard.memory.partitions()) partitions.push_back(partition);
  }
  std::ranges::sort(partitions);  // The backing store is quickest in the order of its keys.
  for (const PartitionId partition : partitions) KVD_RETURN_IF_ERROR(HandOn(partition));
  return OkStatus();
}

// Stops early at a partition that another thread is handing on. That thread then does the rest.
void WriteBackStore::TrimCache() const {
  while (budget_.is_over_cache_limit()) {
    Shard& shard = *shards_[budget_.evicting_shard()];
    const absl::MutexLock lock(&shard.mu);
    if (!shard.memory.Evict()) return;
  }
}

// Also stops at a busy lock. Reads then add nothing to the cache until a later call succeeds.
void WriteBackStore::TryToTrimCache() const {
  while (budget_.is_over_cache_limit()) {
    Shard& shard = *shards_[budget_.evicting_shard()];
    if (!shard.mu.TryLock()) return;
    const bool can_go_on = shard.memory.Evict();
    shard.mu.Unlock();
    if (!can_go_on) return;
  }
}

void WriteBackStore::OnMiss(PartitionId partition, Generation generation, std::string_view key,
                            const std::optional<StoredValue>& value, uint64_t epoch) const {
  ShardOf(partition).misses.fetch_add(1, std::memory_order_relaxed);
  Remember(partition, generation, key, value, epoch);
}

// Caches `value`, unless its shard is locked or the value would evict many rows.
void WriteBackStore::Remember(PartitionId partition, Generation generation, std::string_view key,
                              const std::optional<StoredValue>& value, uint64_t epoch) const {
  constexpr size_t kLargeValue = 128U << 10U;
  if (value && value->value.size() > kLargeValue) return;
  Shard& shard = ShardOf(partition);
  if (!shard.mu.TryLock()) return;
  // On a slow disk, values are read ahead for the applier.
  if (shard.memory.Admits() || is_slow()) {
    shard.memory.Remember(partition, generation, key, value, epoch);
  }
  shard.mu.Unlock();
  TryToTrimCache();
}

StatusOr<std::optional<StoredValue>> WriteBackStore::Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const {
  Shard& shard = ShardOf(partition);
  uint64_t epoch = 0;
  {
    const absl::ReaderMutexLock lock(&shard.mu);
    if (const TableRow* row = shard.Read(partition, generation, key)) return row->value();
    epoch = shard.memory.epoch();
  }
  auto value = behind_.Get(partition, generation, key);
  if (value.ok()) OnMiss(partition, generation, key, *value, epoch);
  return value;
}

StatusOr<std::optional<StoredHead>> WriteBackStore::Head(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const {
  {
    Shard& shard = ShardOf(partition);
    const absl::ReaderMutexLock lock(&shard.mu);
    if (const auto known = shard.memory.FindHead(partition, generation, key)) return *known;
  }
  return behind_.Head(partition, generation, key);
}

std::optional<StoredHead> WriteBackStore::PeekHead(PartitionId partition, Generation generation,
                                                   std::string_view key) const {
  Shard& shard = ShardOf(partition);
  const absl::ReaderMutexLock lock(&shard.mu);
  if (const TableRow* row = shard.memory.Find(partition, generation, key)) row->MarkRead();
  return shard.memory.FindHead(partition, generation, key).value_or(std::nullopt);
}

std::optional<KnownValue> WriteBackStore::Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const {
  Shard& shard = ShardOf(partition);
  if (!shard.mu.ReaderTryLock()) return std::nullopt;
  if (const TableRow* row = shard.Read(partition, generation, key)) {
    KnownValue hit{row->value()};
    shard.mu.ReaderUnlock();
    return hit;
  }
  const uint64_t epoch = shard.memory.epoch();
  shard.mu.ReaderUnlock();
  std::optional<KnownValue> known = behind_.Peek(partition, generation, key);
  if (known) OnMiss(partition, generation, key, known->value, epoch);
  return known;
}

StatusOr<std::vector<StoredKey>> WriteBackStore::Scan(PartitionId partition, Generation generation,
                                                      std::string_view from,
                                                      size_t max_keys) const {
  KVD_RETURN_IF_ERROR(HandOn(partition));
  return behind_.Scan(partition, generation, from, max_keys);
}

StatusOr<std::vector<StoredSession>> WriteBackStore::ScanSessions(PartitionId partition,
                                                                  Generation generation,
                                                                  uint64_t from,
                                                                  size_t max_sessions) const {
  KVD_RETURN_IF_ERROR(HandOn(partition));
  return behind_.ScanSessions(partition, generation, from, max_sessions);
}

StatusOr<std::unique_ptr<PartitionSnapshot>> WriteBackStore::OpenSnapshot(
    PartitionId partition) const {
  KVD_RETURN_IF_ERROR(HandOn(partition));
  return behind_.OpenSnapshot(partition);
}

StatusOr<std::vector<DueKey>> WriteBackStore::ScanDue(PartitionId partition, Generation generation,
                                                      const DueKey& from, UnixMillis through,
                                                      size_t max_entries) const {
  KVD_RETURN_IF_ERROR(HandOn(partition));
  return behind_.ScanDue(partition, generation, from, through, max_entries);
}

StatusOr<std::unique_ptr<RangeReader>> WriteBackStore::OpenRange(PartitionId partition,
                                                                 const KeyRange& range) const {
  KVD_RETURN_IF_ERROR(HandOn(partition));
  return behind_.OpenRange(partition, range);
}

StatusOr<std::unique_ptr<IndexReader>> WriteBackStore::OpenIndex(
    std::span<const PartitionId> partitions) const {
  return OpenIndexFor(partitions, {.count = std::numeric_limits<size_t>::max()});
}

// Each reader hands on some partitions, so that a row of pages soon needs no overlay.
StatusOr<std::unique_ptr<IndexReader>> WriteBackStore::OpenIndexFor(
    std::span<const PartitionId> partitions, const IndexWindow& window) const {
  std::vector<ShardView> views = ViewsOf(partitions);
  std::vector<PartitionId> rest;
  uint64_t handed_on_bytes = 0;
  for (ShardView& view : views) {
    if (view.partitions.empty()) continue;
    Shard& shard = *view.shard;
    shard.mu.ReaderLock();
    view.changes = shard.memory.changes();
    view.epoch = shard.memory.epoch();
    const std::vector<PartitionId> dirty = shard.memory.DirtyAmong(view.partitions);
    const size_t some = window.count > kMaxOverlay
                            ? dirty.size()
                            : shard.memory.QuickToHandOn(dirty, handed_on_bytes);
    shard.mu.ReaderUnlock();
    for (const PartitionId one : std::span(dirty).subspan(some)) rest.push_back(one);
    if (some == 0) continue;
    for (const PartitionId one : std::span(dirty).first(some)) KVD_RETURN_IF_ERROR(HandOn(one));
    const absl::ReaderMutexLock lock(&shard.mu);
    view.epoch = shard.memory.epoch();
  }
  if (rest.empty()) return OpenCachedIndex(partitions, std::move(views));

  KVD_ASSIGN_OR_RETURN(auto overlay, OpenOverlay(partitions, std::move(views), rest, window));
  if (overlay == nullptr) return OpenIndex(partitions);
  return overlay;
}

std::vector<WriteBackStore::ShardView> WriteBackStore::ViewsOf(
    std::span<const PartitionId> partitions) const {
  std::vector<ShardView> views(shard_count_);
  for (ShardView& view : views) view.partitions.reserve(partitions.size() / views.size() + 1);
  if (shard_count_ == 1) {
    views.front().partitions.assign(partitions.begin(), partitions.end());
  } else {
    for (const PartitionId one : partitions) views[ShardNumberOf(one)].partitions.push_back(one);
  }
  for (uint32_t number = 0; number < shard_count_; ++number) {
    ShardView& view = views[number];
    view.shard = shards_[number].get();
    if (!std::ranges::is_sorted(view.partitions)) std::ranges::sort(view.partitions);
  }
  return views;
}

// The locks are shared, so several overlays are built at once.
StatusOr<std::unique_ptr<IndexReader>> WriteBackStore::OpenOverlay(
    std::span<const PartitionId> partitions, std::vector<ShardView> views,
    std::span<const PartitionId> dirty, const IndexWindow& window) const {
  std::deque<absl::ReaderMutexLock> none_is_handed_on;
  const Shard* locked = nullptr;
  for (const PartitionId partition : dirty) {
    Shard& shard = ShardOf(partition);
    if (std::exchange(locked, &shard) == &shard) continue;
    const absl::MutexLock in_line(&shard.turnstile);
    none_is_handed_on.emplace_back(&shard.hand_on_mu);
    shard.hand_on_mu.AssertReaderHeld();
    KVD_RETURN_IF_ERROR(shard.handed_on);
  }
  KVD_ASSIGN_OR_RETURN(auto below, OpenCachedIndex(partitions, std::move(views)));
  auto overlay = std::make_unique<IndexOverlay>(std::move(below), window);
  for (const PartitionId partition : dirty) {
    Shard& shard = ShardOf(partition);
    const absl::ReaderMutexLock lock(&shard.mu);
    overlay->Add(shard.memory, partition);
    if (overlay->copied_bytes() > kMaxOverlayBytes) return nullptr;
  }
  return overlay;
}

StatusOr<std::unique_ptr<IndexReader>> WriteBackStore::OpenCachedIndex(
    std::span<const PartitionId> partitions, std::vector<ShardView> views) const {
  KVD_ASSIGN_OR_RETURN(auto behind, behind_.OpenIndex(partitions));
  for (ShardView& view : views) view.CopyApplied();
  return std::make_unique<CachedIndex>(*this, std::move(behind), std::move(views));
}

StatusOr<std::vector<PartitionId>> WriteBackStore::Partitions() const {
  KVD_RETURN_IF_ERROR(HandOnAll());
  return behind_.Partitions();
}

StatusOr<std::optional<AppliedRecord>> WriteBackStore::Applied(PartitionId partition,
                                                               Tier tier) const {
  if (tier == Tier::kLatest) {
    Shard& shard = ShardOf(partition);
    const absl::ReaderMutexLock lock(&shard.mu);
    if (auto record = shard.memory.Applied(partition)) return record;
  }
  return behind_.Applied(partition, tier);
}

Status WriteBackStore::Flush() {
  KVD_RETURN_IF_ERROR(HandOnAll());
  return behind_.Flush();
}

CacheFigures WriteBackStore::cache_figures() const {
  CacheFigures figures{.bytes = budget_.cached_bytes(), .dirty_bytes = budget_.dirty_bytes()};
  for (const auto& shard : shards_) {
    figures.hits += shard->hits;
    figures.misses += shard->misses;
  }
  return figures;
}

}  // namespace kvd::storage

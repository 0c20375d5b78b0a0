#include "server/storage/write_back.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>
#include <variant>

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

}  // namespace

// Answers from memory for the partitions that have not changed since `behind` was opened.
class WriteBackStore::CachedIndex final : public IndexReader {
 public:
  struct AsOf {
    uint64_t changes = 0;  // From before the partitions were handed on.
    uint64_t epoch = 0;    // From after that, and before `behind` was opened.
  };

  CachedIndex(const WriteBackStore& store, std::unique_ptr<IndexReader> behind, AsOf as_of)
      : store_(store), behind_(std::move(behind)), as_of_(as_of) {}

  [[nodiscard]] bool Covers(PartitionId partition) const override {
    return behind_->Covers(partition);
  }

  [[nodiscard]] StatusOr<AppliedRecord> Applied(PartitionId partition) const override {
    {
      const absl::ReaderMutexLock lock(&store_.mu_);
      auto record = store_.memory_.Applied(partition);
      if (record && !store_.memory_.HasChanged(partition, as_of_.changes))
        return *std::move(record);
    }
    return behind_->Applied(partition);
  }

  [[nodiscard]] StatusOr<bool> Visit(const KeyRange& range, Direction direction,
                                     const Visitor& visit) const override {
    return behind_->Visit(range, direction, visit);
  }

  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(const IndexEntry& entry,
                                                         Cache cache) const override {
    const auto& [key, partition, generation] = entry;
    {
      const absl::ReaderMutexLock lock(&store_.mu_);
      const TableRow* row = store_.memory_.Find(partition, generation, key);
      if (row != nullptr && !store_.memory_.HasChanged(partition, as_of_.changes)) {
        if (cache == Cache::kFill) row->MarkRead();
        return row->value();
      }
    }
    auto value = behind_->Get(entry, cache);
    if (value.ok() && cache == Cache::kFill) {
      store_.Remember(partition, generation, key, *value, as_of_.epoch);
    }
    return value;
  }

 private:
  const WriteBackStore& store_;
  const std::unique_ptr<IndexReader> behind_;
  const AsOf as_of_;
};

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
  if (batch.is_bulk() || DropsSomething(batch)) return WriteThrough(std::move(batch));
  std::optional<PartitionId> next;
  {
    const absl::MutexLock lock(&mu_);
    memory_.Write(batch);
    next = memory_.NextToHandOn();
  }
  while (next) {
    KVD_RETURN_IF_ERROR(HandOn(*next));
    const absl::MutexLock lock(&mu_);
    next = memory_.NextToHandOn();
  }
  return OkStatus();
}

Status WriteBackStore::WriteThrough(StoreBatch batch) {
  std::set<PartitionId> partitions;
  for (const StoreBatch::Change& change : batch.changes()) {
    partitions.insert(std::visit([](const auto& one) { return one.partition; }, change));
  }
  for (const PartitionId partition : partitions) KVD_RETURN_IF_ERROR(HandOn(partition));
  turnstile_.Lock();
  const absl::MutexLock in_order(&behind_mu_);
  turnstile_.Unlock();
  {
    const absl::MutexLock lock(&mu_);
    for (const PartitionId partition : partitions) memory_.Bypass(partition);
  }
  if (handed_on_.ok()) handed_on_ = behind_.Write(std::move(batch));
  KVD_RETURN_IF_ERROR(handed_on_);
  const absl::MutexLock lock(&mu_);
  for (const PartitionId partition : partitions) memory_.Forget(partition);
  return OkStatus();
}

Status WriteBackStore::HandOn(PartitionId partition) const {
  {
    const absl::ReaderMutexLock lock(&mu_);
    if (memory_.IsHandedOn(partition)) return OkStatus();
  }
  // A flush locks `behind_mu_` once per partition, and could starve other threads. A waiting thread
  // therefore holds `turnstile_`, which makes the flush queue up behind it.
  turnstile_.Lock();
  const absl::MutexLock in_order(&behind_mu_);
  turnstile_.Unlock();
  KVD_RETURN_IF_ERROR(handed_on_);
  StoreBatch batch;
  {
    const absl::MutexLock lock(&mu_);
    batch = memory_.TakeChanges(partition);
  }
  if (batch.empty()) return OkStatus();
  handed_on_ = behind_.Write(std::move(batch));
  KVD_RETURN_IF_ERROR(handed_on_);
  const absl::MutexLock lock(&mu_);
  memory_.OnHandedOn();
  return OkStatus();
}

Status WriteBackStore::HandOnAll() const {
  std::vector<PartitionId> partitions;
  {
    const absl::ReaderMutexLock lock(&mu_);
    partitions = memory_.partitions();
  }
  for (const PartitionId partition : partitions) KVD_RETURN_IF_ERROR(HandOn(partition));
  return OkStatus();
}

std::optional<KnownValue> WriteBackStore::FromMemory(PartitionId partition, Generation generation,
                                                     std::string_view key) const {
  const TableRow* row = memory_.Find(partition, generation, key);
  if (row == nullptr) return std::nullopt;
  row->MarkRead();
  hits_.fetch_add(1, std::memory_order_relaxed);
  return KnownValue{row->value()};
}

void WriteBackStore::OnMiss(PartitionId partition, Generation generation, std::string_view key,
                            const std::optional<StoredValue>& value, uint64_t epoch) const {
  misses_.fetch_add(1, std::memory_order_relaxed);
  Remember(partition, generation, key, value, epoch);
}

// Caches `value`, unless `mu_` is busy or the value would evict many rows.
void WriteBackStore::Remember(PartitionId partition, Generation generation, std::string_view key,
                              const std::optional<StoredValue>& value, uint64_t epoch) const {
  constexpr size_t kLargeValue = 128U << 10U;
  if (value && value->value.size() > kLargeValue) return;
  if (!mu_.TryLock()) return;
  // On a slow disk, values are read ahead for the applier.
  if (memory_.Admits() || is_slow()) memory_.Remember(partition, generation, key, value, epoch);
  mu_.Unlock();
}

StatusOr<std::optional<StoredValue>> WriteBackStore::Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const {
  uint64_t epoch = 0;
  {
    const absl::ReaderMutexLock lock(&mu_);
    if (auto known = FromMemory(partition, generation, key)) return std::move(known->value);
    epoch = memory_.epoch();
  }
  auto value = behind_.Get(partition, generation, key);
  if (value.ok()) OnMiss(partition, generation, key, *value, epoch);
  return value;
}

StatusOr<std::optional<StoredHead>> WriteBackStore::Head(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const {
  {
    const absl::ReaderMutexLock lock(&mu_);
    if (const auto known = memory_.FindHead(partition, generation, key)) return *known;
  }
  return behind_.Head(partition, generation, key);
}

std::optional<StoredHead> WriteBackStore::PeekHead(PartitionId partition, Generation generation,
                                                   std::string_view key) const {
  const absl::ReaderMutexLock lock(&mu_);
  if (const TableRow* row = memory_.Find(partition, generation, key)) row->MarkRead();
  return memory_.FindHead(partition, generation, key).value_or(std::nullopt);
}

std::optional<KnownValue> WriteBackStore::Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const {
  if (!mu_.ReaderTryLock()) return std::nullopt;
  std::optional<KnownValue> known = FromMemory(partition, generation, key);
  const uint64_t epoch = memory_.epoch();
  mu_.ReaderUnlock();
  if (known) return known;
  known = behind_.Peek(partition, generation, key);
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
  mu_.ReaderLock();
  const uint64_t changes = memory_.changes();
  const std::vector<PartitionId> dirty = memory_.DirtyAmong(partitions);
  const size_t some = window.count > kMaxOverlay ? dirty.size() : memory_.QuickToHandOn(dirty);
  mu_.ReaderUnlock();
  for (const PartitionId one : std::span(dirty).first(some)) KVD_RETURN_IF_ERROR(HandOn(one));
  if (some == dirty.size()) return OpenCachedIndex(partitions, changes);

  const auto rest = std::span(dirty).subspan(some);
  KVD_ASSIGN_OR_RETURN(auto overlay, OpenOverlay(partitions, changes, rest, window));
  if (overlay == nullptr) return OpenIndex(partitions);
  return overlay;
}

StatusOr<std::unique_ptr<IndexReader>> WriteBackStore::OpenOverlay(
    std::span<const PartitionId> partitions, uint64_t changes, std::span<const PartitionId> dirty,
    const IndexWindow& window) const {
  turnstile_.Lock();
  const absl::MutexLock none_is_handed_on(&behind_mu_);
  turnstile_.Unlock();
  KVD_RETURN_IF_ERROR(handed_on_);
  KVD_ASSIGN_OR_RETURN(auto below, OpenCachedIndex(partitions, changes));
  auto overlay = std::make_unique<IndexOverlay>(std::move(below), window);
  for (const PartitionId partition : dirty) {
    const absl::ReaderMutexLock lock(&mu_);
    overlay->Add(memory_, partition);
    if (overlay->copied_bytes() > kMaxOverlayBytes) return nullptr;
  }
  return overlay;
}

StatusOr<std::unique_ptr<IndexReader>> WriteBackStore::OpenCachedIndex(
    std::span<const PartitionId> partitions, uint64_t changes) const {
  mu_.ReaderLock();
  const CachedIndex::AsOf as_of{.changes = changes, .epoch = memory_.epoch()};
  mu_.ReaderUnlock();
  KVD_ASSIGN_OR_RETURN(auto behind, behind_.OpenIndex(partitions));
  return std::make_unique<CachedIndex>(*this, std::move(behind), as_of);
}

StatusOr<std::vector<PartitionId>> WriteBackStore::Partitions() const {
  KVD_RETURN_IF_ERROR(HandOnAll());
  return behind_.Partitions();
}

StatusOr<std::optional<AppliedRecord>> WriteBackStore::Applied(PartitionId partition,
                                                               Tier tier) const {
  if (tier == Tier::kLatest) {
    const absl::MutexLock lock(&mu_);
    if (auto record = memory_.Applied(partition)) return record;
  }
  return behind_.Applied(partition, tier);
}

Status WriteBackStore::Flush() {
  KVD_RETURN_IF_ERROR(HandOnAll());
  return behind_.Flush();
}

CacheFigures WriteBackStore::cache_figures() const {
  const absl::ReaderMutexLock lock(&mu_);
  return {.bytes = memory_.bytes().cached(),
          .hits = hits_,
          .misses = misses_,
          .dirty_bytes = memory_.bytes().dirty};
}

}  // namespace kvd::storage

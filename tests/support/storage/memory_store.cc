#include "tests/support/storage/memory_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>
#include <variant>

#include "common/check.h"
#include "common/hash.h"
#include "server/storage/index_reader.h"
#include "server/storage/range_reader.h"

namespace kvd::storage {
namespace {

// Above every generation there is.
constexpr Generation kBeyond = std::numeric_limits<Generation>::max();

constexpr uint64_t kBytesPerValue = 32;  // About what a record on disk adds to key and value.

Status DamagedBlock() {
  return MakeStatus(StatusCode::kDataLoss, "a block is damaged");
}

template <typename T>
std::vector<T> InDirection(std::vector<T> ascending, Direction direction) {
  if (direction == Direction::kReverse) std::ranges::reverse(ascending);
  return ascending;
}

}  // namespace

// Holds one partition's part of the state, copied.
class MemoryStore::Snapshot : public PartitionSnapshot {
 public:
  Snapshot(PartitionId partition, AppliedRecord applied, State state, std::set<Place> damaged)
      : partition_(partition), applied_(std::move(applied)) {
    const absl::MutexLock lock(&store_.mu_);
    store_.latest_ = std::move(state);
    store_.latest_.applied.emplace(partition_, applied_);
    store_.damaged_ = std::move(damaged);
  }

  [[nodiscard]] const AppliedRecord& applied() const override { return applied_; }
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(Generation table,
                                                         std::string_view key) const override {
    return store_.Get(partition_, table, key);
  }
  [[nodiscard]] StatusOr<std::vector<StoredSession>> ScanSessions(
      uint64_t from, size_t max_sessions) const override {
    return store_.ScanSessions(partition_, applied_.generation, from, max_sessions);
  }
  [[nodiscard]] std::unique_ptr<RangeReader> OpenRange(const KeyRange& range) const override {
    return *store_.OpenRange(partition_, range);
  }

  [[nodiscard]] std::vector<std::string> KeysIn(Generation table, const KeyRange& range) const {
    const absl::ReaderMutexLock lock(&store_.mu_);
    std::vector<std::string> keys;
    for (const auto& [place, value] : store_.latest_.values) {
      const auto& [partition, generation, key] = place;
      if (generation == table && range.Contains(key)) keys.push_back(key);
    }
    return keys;
  }

  [[nodiscard]] std::vector<StoredTransaction> Transactions(Generation generation) const {
    const absl::ReaderMutexLock lock(&store_.mu_);
    std::vector<StoredTransaction> found;
    for (const auto& [place, state] : store_.latest_.transactions) {
      if (std::get<1>(place) == generation) found.push_back({std::get<2>(place), state});
    }
    return found;
  }

  [[nodiscard]] std::string Note(Generation generation, uint32_t number) const {
    const absl::ReaderMutexLock lock(&store_.mu_);
    const auto found = store_.latest_.notes.find({partition_, generation, number});
    return found == store_.latest_.notes.end() ? "" : found->second;
  }

 private:
  const PartitionId partition_;
  const AppliedRecord applied_;
  MemoryStore store_;
};

class MemoryStore::Range final : public RangeReader {
 public:
  // `record`: whether the applied record can be read. The other records do not depend on it.
  Range(std::unique_ptr<Snapshot> snapshot, Status record, KeyRange range)
      : snapshot_(std::move(snapshot)), record_(std::move(record)), range_(std::move(range)) {}

  [[nodiscard]] StatusOr<AppliedRecord> Applied() const override {
    KVD_RETURN_IF_ERROR(record_);
    return snapshot_->applied();
  }

  [[nodiscard]] Status Visit(Generation generation, Direction direction,
                             const Visitor& visit) const override {
    if (!IsPartTable(generation)) KVD_RETURN_IF_ERROR(record_);
    for (const std::string& key : InDirection(snapshot_->KeysIn(generation, range_), direction)) {
      KVD_ASSIGN_OR_RETURN(const auto found, snapshot_->Get(generation, key));
      if (!visit(RangeRecordOf(key, found.value()))) break;
    }
    return OkStatus();
  }

  [[nodiscard]] StatusOr<std::vector<StoredTransaction>> Transactions(
      Generation generation) const override {
    return snapshot_->Transactions(generation);
  }

  [[nodiscard]] StatusOr<std::string> Note(Generation generation, uint32_t number) const override {
    return snapshot_->Note(generation, number);
  }

  void Narrow(const KeyRange& range) override { range_ = range_.Intersect(range); }

 private:
  const std::unique_ptr<Snapshot> snapshot_;
  const Status record_;
  KeyRange range_;
};

// Holds the values and applied records of some partitions, copied. Like the index on disk, it has
// entries without a value: one behind each key.
class MemoryStore::KeyIndex final : public IndexReader {
 public:
  KeyIndex(const State& state, const std::set<Place>& damaged, std::set<PartitionId> covered)
      : covered_(std::move(covered)) {
    const absl::MutexLock lock(&store_.mu_);
    store_.damaged_ = damaged;
    store_.latest_.applied = state.applied;
    for (const auto& [place, value] : state.values) {
      const auto& [partition, generation, key] = place;
      if (IsPartTable(generation)) continue;
      entries_.emplace(key, partition, generation);
      entries_.emplace(key + '\0', partition, generation);
      if (Covers(partition)) store_.latest_.values.emplace(place, value);
    }
  }

  [[nodiscard]] bool Covers(PartitionId partition) const override {
    return covered_.contains(partition);
  }
  [[nodiscard]] StatusOr<AppliedRecord> Applied(PartitionId partition) const override {
    return store_.Applied(partition, Tier::kLatest)->value_or(AppliedRecord());
  }
  [[nodiscard]] StatusOr<bool> Visit(const KeyRange& range, Direction direction,
                                     const Visitor& visit) const override {
    std::vector<IndexEntry> found;
    for (const auto& [key, partition, generation] : entries_) {
      if (range.Contains(key)) found.push_back({key, partition, generation});
    }
    for (const IndexEntry& entry : InDirection(std::move(found), direction)) {
      KVD_ASSIGN_OR_RETURN(const bool goes_on, visit(entry));
      if (!goes_on) break;
    }
    return true;
  }
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(const IndexEntry& entry,
                                                         Cache /*cache*/) const override {
    return store_.Get(entry.partition, entry.generation, entry.key);
  }

 private:
  const std::set<PartitionId> covered_;
  std::set<std::tuple<std::string, PartitionId, Generation>> entries_;
  MemoryStore store_;
};

void MemoryStore::Drop(State& state, const Place& from, const Place& to) {
  const auto session = [](const Place& place) {
    return SessionPlace(std::get<0>(place), std::get<1>(place), 0);
  };
  const auto due = [&](const Place& place) {
    return state.due.lower_bound({std::get<0>(place), std::get<1>(place), DueKey{}});
  };
  state.due.erase(due(from), due(to));
  state.values.erase(state.values.lower_bound(from), state.values.lower_bound(to));
  for (auto* records : {&state.sessions, &state.transactions, &state.notes}) {
    records->erase(records->lower_bound(session(from)), records->lower_bound(session(to)));
  }
}

void MemoryStore::Apply(State& state, const StoreBatch& batch) {
  for (const StoreBatch::Change& change : batch.changes()) {
    std::visit(
        [&](const auto& c) {
          using Change = std::decay_t<decltype(c)>;
          if constexpr (std::is_same_v<Change, StoreBatch::Put>) {
            state.values.insert_or_assign({c.partition, c.generation, c.key}, c.value);
          } else if constexpr (std::is_same_v<Change, StoreBatch::Delete>) {
            state.values.erase({c.partition, c.generation, c.key});
          } else if constexpr (std::is_same_v<Change, StoreBatch::SetApplied>) {
            state.applied.insert_or_assign(c.partition, c.record);
          } else if constexpr (std::is_same_v<Change, StoreBatch::PutSession>) {
            state.sessions.insert_or_assign({c.partition, c.generation, c.session.client},
                                            c.session.state);
          } else if constexpr (std::is_same_v<Change, StoreBatch::DeleteSession>) {
            state.sessions.erase({c.partition, c.generation, c.client});
          } else if constexpr (std::is_same_v<Change, StoreBatch::SetTransaction>) {
            const SessionPlace place(c.partition, c.generation, c.index);
            state.transactions.erase(place);
            if (c.state) state.transactions.emplace(place, *c.state);
          } else if constexpr (std::is_same_v<Change, StoreBatch::SetNote>) {
            state.notes.insert_or_assign({c.partition, c.generation, c.number}, c.state);
          } else if constexpr (std::is_same_v<Change, StoreBatch::SetDue>) {
            state.due.erase({c.partition, c.generation, c.entry});
            if (c.present) state.due.emplace(c.partition, c.generation, c.entry);
          } else if constexpr (std::is_same_v<Change, StoreBatch::DropPartition>) {
            Drop(state, {c.partition, 0, ""}, {c.partition, kBeyond, ""});
            state.applied.erase(c.partition);
          } else {
            for (const Generation table : {c.generation, PartTableOf(c.generation)}) {
              Drop(state, {c.partition, table, ""}, {c.partition, table + 1, ""});
            }
          }
        },
        change);
  }
}

void MemoryStore::ForgetDamageLocked(const StoreBatch& batch) {
  if (!was_damaged_) return;
  for (const StoreBatch::Change& change : batch.changes()) {
    if (const auto* put = std::get_if<StoreBatch::Put>(&change)) {
      damaged_.erase({put->partition, put->generation, put->key});
    } else if (const auto* gone = std::get_if<StoreBatch::Delete>(&change)) {
      damaged_.erase({gone->partition, gone->generation, gone->key});
    } else if (const auto* drop = std::get_if<StoreBatch::DropGeneration>(&change)) {
      for (const Generation table : {drop->generation, PartTableOf(drop->generation)}) {
        damaged_.erase(damaged_.lower_bound({drop->partition, table, ""}),
                       damaged_.lower_bound({drop->partition, table + 1, ""}));
      }
    } else if (const auto* set = std::get_if<StoreBatch::SetApplied>(&change)) {
      damaged_records_.erase(set->partition);
    } else if (const auto* all = std::get_if<StoreBatch::DropPartition>(&change)) {
      damaged_records_.erase(all->partition);
      damaged_.erase(damaged_.lower_bound({all->partition, 0, ""}),
                     damaged_.lower_bound({all->partition, kBeyond, ""}));
    }
  }
}

Status MemoryStore::TakeFailureLocked() {
  if (failed_.ok() && next_failure_) failed_ = *std::exchange(next_failure_, std::nullopt);
  return failed_;
}

Status MemoryStore::Write(StoreBatch batch) {
  const absl::MutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(TakeFailureLocked());
  Apply(latest_, batch);
  ForgetDamageLocked(batch);
  unflushed_.push_back(std::move(batch));
  return OkStatus();
}

Status MemoryStore::CheckReadableLocked(const Place& place) const {
  if (!damaged_.contains(place)) return OkStatus();
  const auto& [partition, generation, key] = place;
  return MakeStatus(StatusCode::kDataLoss,
                    fmt::format("value in partition {} under a key of {} bytes (hash {:016x}): "
                                "damaged",
                                partition.value, key.size(), Hash64(key)));
}

StatusOr<std::optional<StoredValue>> MemoryStore::Get(PartitionId partition, Generation generation,
                                                      std::string_view key) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  const Place place{partition, generation, std::string(key)};
  const auto found = latest_.values.find(place);
  if (found == latest_.values.end()) return std::nullopt;
  KVD_RETURN_IF_ERROR(CheckReadableLocked(place));
  return found->second;
}

std::optional<KnownValue> MemoryStore::Peek(PartitionId partition, Generation generation,
                                            std::string_view key) const {
  auto value = Get(partition, generation, key);
  if (!value.ok() || is_slow()) return std::nullopt;
  return KnownValue{*std::move(value)};
}

StatusOr<std::vector<StoredKey>> MemoryStore::Scan(PartitionId partition, Generation generation,
                                                   std::string_view from, size_t max_keys) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  std::vector<StoredKey> keys;
  const auto end = latest_.values.lower_bound({partition, generation + 1, ""});
  auto it = latest_.values.lower_bound({partition, generation, std::string(from)});
  for (; it != end && keys.size() < max_keys; ++it) {
    KVD_RETURN_IF_ERROR(CheckReadableLocked(it->first));
    keys.push_back({.key = std::get<std::string>(it->first), .value = it->second});
  }
  return keys;
}

std::vector<StoredSession> MemoryStore::SessionsOf(const State& state, const SessionPlace& from,
                                                   size_t max_sessions) {
  const auto& [partition, generation, client] = from;
  const auto end = state.sessions.lower_bound({partition, generation + 1, 0});
  std::vector<StoredSession> sessions;
  for (auto it = state.sessions.lower_bound(from); it != end && sessions.size() < max_sessions;
       ++it) {
    sessions.push_back({.client = std::get<2>(it->first), .state = it->second});
  }
  return sessions;
}

StatusOr<std::vector<StoredSession>> MemoryStore::ScanSessions(PartitionId partition,
                                                               Generation generation, uint64_t from,
                                                               size_t max_sessions) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  return SessionsOf(latest_, {partition, generation, from}, max_sessions);
}

StatusOr<std::unique_ptr<PartitionSnapshot>> MemoryStore::OpenSnapshot(
    PartitionId partition) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  if (damaged_records_.contains(partition)) return DamagedBlock();
  return CopyLocked(partition);
}

std::unique_ptr<MemoryStore::Snapshot> MemoryStore::CopyLocked(PartitionId partition) const {
  State state;
  state.values = {latest_.values.lower_bound({partition, 0, ""}),
                  latest_.values.lower_bound({partition, kBeyond, ""})};
  state.sessions = {latest_.sessions.lower_bound({partition, 0, 0}),
                    latest_.sessions.lower_bound({partition, kBeyond, 0})};
  state.transactions = {latest_.transactions.lower_bound({partition, 0, 0}),
                        latest_.transactions.lower_bound({partition, kBeyond, 0})};
  state.notes = {latest_.notes.lower_bound({partition, 0, 0}),
                 latest_.notes.lower_bound({partition, kBeyond, 0})};
  const auto found = latest_.applied.find(partition);
  return std::make_unique<Snapshot>(
      partition, found == latest_.applied.end() ? AppliedRecord() : found->second, std::move(state),
      damaged_);
}

StatusOr<std::vector<DueKey>> MemoryStore::ScanDue(PartitionId partition, Generation generation,
                                                   const DueKey& from, UnixMillis through,
                                                   size_t max_entries) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  std::vector<DueKey> entries;
  const auto end = latest_.due.lower_bound({partition, generation + 1, DueKey{}});
  for (auto it = latest_.due.lower_bound({partition, generation, from}); it != end; ++it) {
    entries.push_back(std::get<DueKey>(*it));
    if (entries.size() == max_entries || entries.back().due > through) break;
  }
  return entries;
}

StatusOr<std::unique_ptr<RangeReader>> MemoryStore::OpenRange(PartitionId partition,
                                                              const KeyRange& range) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  const Status record = damaged_records_.contains(partition) ? DamagedBlock() : OkStatus();
  return std::make_unique<Range>(CopyLocked(partition), record, range);
}

StatusOr<std::unique_ptr<IndexReader>> MemoryStore::OpenIndex(
    std::span<const PartitionId> partitions) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  std::set<PartitionId> covered(partitions.begin(), partitions.end());
  for (const PartitionId partition : unindexed_) covered.erase(partition);
  return std::make_unique<KeyIndex>(latest_, damaged_, std::move(covered));
}

void MemoryStore::SetUnindexed(std::set<PartitionId> partitions) {
  const absl::MutexLock lock(&mu_);
  unindexed_ = std::move(partitions);
}

StatusOr<std::vector<PartitionId>> MemoryStore::Partitions() const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  if (!damaged_records_.empty()) return DamagedBlock();
  std::vector<PartitionId> partitions;
  for (const auto& [partition, record] : latest_.applied) partitions.push_back(partition);
  return partitions;
}

StatusOr<std::optional<AppliedRecord>> MemoryStore::Applied(PartitionId partition,
                                                            Tier tier) const {
  const absl::ReaderMutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(failed_);
  if (damaged_records_.contains(partition)) return DamagedBlock();
  const State& state = tier == Tier::kLatest ? latest_ : flushed_;
  const auto found = state.applied.find(partition);
  if (found == state.applied.end()) return std::nullopt;
  return found->second;
}

Status MemoryStore::Flush() {
  const absl::MutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(TakeFailureLocked());
  for (const StoreBatch& batch : unflushed_) Apply(flushed_, batch);
  unflushed_.clear();
  return OkStatus();
}

uint64_t MemoryStore::disk_bytes() const {
  const absl::ReaderMutexLock lock(&mu_);
  uint64_t bytes = 0;
  for (const auto& [place, value] : flushed_.values) {
    bytes += kBytesPerValue + std::get<std::string>(place).size() + value.value.size();
  }
  return bytes;
}

void MemoryStore::FailNextWrite(Status error) {
  const absl::MutexLock lock(&mu_);
  KVD_CHECK(!error.ok(), "a failure is not OK");
  next_failure_ = std::move(error);
}

std::unique_ptr<MemoryStore> MemoryStore::Copy() const {
  auto copy = std::make_unique<MemoryStore>();
  const absl::MutexLock lock(&mu_);
  const absl::MutexLock lock_copy(&copy->mu_);
  copy->latest_ = flushed_;
  copy->flushed_ = flushed_;
  copy->damaged_ = damaged_;
  copy->damaged_records_ = damaged_records_;
  copy->was_damaged_ = was_damaged_;
  return copy;
}

void MemoryStore::Crash(size_t surviving_batches) {
  const absl::MutexLock lock(&mu_);
  failed_ = OkStatus();
  next_failure_.reset();
  unflushed_.resize(std::min(surviving_batches, unflushed_.size()));
  for (const StoreBatch& batch : unflushed_) Apply(flushed_, batch);
  unflushed_.clear();
  latest_ = flushed_;
}

void MemoryStore::DamageValue(PartitionId partition, Generation generation, std::string_view key) {
  const absl::MutexLock lock(&mu_);
  Place place{partition, generation, std::string(key)};
  KVD_CHECK(latest_.values.contains(place), "only what exists can be damaged");
  damaged_.insert(std::move(place));
  was_damaged_ = true;
}

void MemoryStore::DamageRecord(PartitionId partition) {
  const absl::MutexLock lock(&mu_);
  damaged_records_.insert(partition);
  was_damaged_ = true;
}

bool MemoryStore::IsDamaged(PartitionId partition) const {
  const absl::ReaderMutexLock lock(&mu_);
  return damaged_records_.contains(partition) ||
         damaged_.lower_bound({partition, 0, ""}) != damaged_.lower_bound({partition, kBeyond, ""});
}

Status MemoryStore::VerifyFiles(PartitionId /*partition*/, uint64_t /*run*/,
                                const IsCancelled& /*is_cancelled*/) const {
  const absl::ReaderMutexLock lock(&mu_);
  return was_damaged_ ? DamagedBlock() : OkStatus();
}

bool MemoryStore::is_slow() const {
  const absl::ReaderMutexLock lock(&mu_);
  return is_slow_;
}

void MemoryStore::SetSlow(bool is_slow) {
  const absl::MutexLock lock(&mu_);
  is_slow_ = is_slow;
}

}  // namespace kvd::storage

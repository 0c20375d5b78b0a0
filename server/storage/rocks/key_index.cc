#include "server/storage/rocks/key_index.h"

#include <utility>
#include <variant>

#include "absl/time/time.h"
#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"
#include "server/storage/keys.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

// A step of the thread reads so many records, or bytes of them.
constexpr size_t kRecordsPerStep = 256;
constexpr size_t kBytesPerStep = size_t{4} << 20U;

// A reader gives up after so many deleted entries in a row.
constexpr uint64_t kMaxSkippedEntries = 2048;

void MustAdd(const rocksdb::Status& status) {
  KVD_CHECK(status.ok(), status.ToString());
}

Status WriteTo(Database& db, rocksdb::WriteBatch& batch) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return db.Write(options, batch);
}

std::string SealOf(std::string_view applied_record) {
  return ByteWriter().U64(Hash64(applied_record)).Take();
}

Status MalformedEntry() {
  return MalformedRecord("an entry of the key index");
}

std::optional<PartitionId> DroppedBy(const StoreBatch::Change& change) {
  if (const auto* one = std::get_if<StoreBatch::DropGeneration>(&change)) return one->partition;
  if (const auto* all = std::get_if<StoreBatch::DropPartition>(&change)) return all->partition;
  return std::nullopt;
}

class RocksIndexReader final : public IndexReader {
 public:
  RocksIndexReader(const Database& db, std::shared_ptr<const std::set<PartitionId>> unindexed)
      : db_(db), unindexed_(std::move(unindexed)), moment_(db) {}

  [[nodiscard]] bool Covers(PartitionId partition) const override {
    return unindexed_ && !unindexed_->contains(partition);
  }

  [[nodiscard]] StatusOr<AppliedRecord> Applied(PartitionId partition) const override {
    KVD_ASSIGN_OR_RETURN(const auto bytes, db_.Get(moment_.options(), AppliedKey(partition)));
    if (!bytes) return AppliedRecord();
    return DecodeApplied(partition, *bytes);
  }

  [[nodiscard]] StatusOr<bool> Visit(const KeyRange& range, Direction direction,
                                     const Visitor& visit) const override {
    std::string key;
    const auto show = [&](std::string_view bytes, std::string_view /*empty*/) -> StatusOr<bool> {
      const auto entry = ParseKeyIndexKey(bytes, key);
      if (!entry) return MalformedEntry();
      return visit(*entry);
    };
    const std::string end = range.end.empty() ? EndOfKeyIndex() : KeyIndexBound(range.end);
    KVD_ASSIGN_OR_RETURN(const auto stopped,
                         cursor_.Visit(KeyIndexBound(range.start), end, show, direction));
    return !stopped;
  }

  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(const IndexEntry& entry,
                                                         Cache /*cache*/) const override {
    return db_.GetValue(moment_.options(), entry.partition, entry.generation, entry.key);
  }

 private:
  const Database& db_;
  const std::shared_ptr<const std::set<PartitionId>> unindexed_;  // From before `moment_`.
  const Database::Moment moment_;
  mutable Database::Cursor cursor_{db_, moment_, kMaxSkippedEntries};
};

}  // namespace

KeyIndex::~KeyIndex() {
  {
    const absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
}

void KeyIndex::Start(std::span<const PartitionId> partitions) {
  rocksdb::ReadOptions uncached;
  uncached.fill_cache = false;
  Partitions unindexed;
  for (const PartitionId partition : partitions) {
    const auto applied = db_.Get(uncached, AppliedKey(partition));
    const auto seal = db_.Get(uncached, SealKey(partition));
    if (applied.ok() && seal.ok() && *applied && *seal == SealOf(**applied)) continue;
    unindexed.insert(partition);
    if (seal.ok() && *seal) NoteDrop(partition);  // An earlier release may have deleted keys.
  }
  const auto note = [this](std::string_view key, std::string_view /*empty*/) {
    if (const auto partition = PartitionOfPurgeKey(key)) NoteDrop(*partition);
    return true;
  };
  // `db_` keeps an error.
  db_.VisitUncached(Database::Moment(db_), PurgeKey(PartitionId{0}), KeyIndexBound(""), 0, note)
      .IgnoreError();
  const absl::MutexLock lock(&mu_);
  unindexed_ = std::make_shared<const Partitions>(std::move(unindexed));
  thread_ = std::thread([this] { Run(); });
}

Status KeyIndex::Write(std::span<const StoreBatch::Change* const> changes,
                       rocksdb::WriteBatch& batch) {
  const absl::MutexLock lock(&write_mu_);
  const auto unindexed = Unindexed();
  uint64_t deleted = 0;
  std::vector<PartitionId> drops;
  for (const StoreBatch::Change* change : changes) {
    if (const auto* put = std::get_if<StoreBatch::Put>(change)) {
      if (put->is_overwrite || IsPartTable(put->generation)) continue;
      MustAdd(batch.Put(KeyIndexKey({put->key, put->partition, put->generation}), ""));
    } else if (const auto* gone = std::get_if<StoreBatch::Delete>(change)) {
      if (IsPartTable(gone->generation)) continue;
      MustAdd(batch.Delete(KeyIndexKey({gone->key, gone->partition, gone->generation})));
      ++deleted;
    } else if (const auto* set = std::get_if<StoreBatch::SetApplied>(change)) {
      if (!unindexed || unindexed->contains(set->partition)) continue;
      MustAdd(batch.Put(SealKey(set->partition), SealOf(EncodeApplied(set->record))));
    } else if (const auto dropped = DroppedBy(*change)) {
      // Also a seal that this batch has set goes with its partition.
      const bool is_gone = std::holds_alternative<StoreBatch::DropPartition>(*change);
      if (is_gone) MustAdd(batch.Delete(SealKey(*dropped)));
      MustAdd(batch.Put(PurgeKey(*dropped), ""));
      drops.push_back(*dropped);
    }
  }
  options_.on_deleted(deleted);
  KVD_RETURN_IF_ERROR(WriteTo(db_, batch));
  // A purge that began before the write would still find the keys, and keep their entries.
  for (const PartitionId partition : drops) NoteDrop(partition);
  return OkStatus();
}

std::unique_ptr<IndexReader> KeyIndex::Open() const {
  return std::make_unique<RocksIndexReader>(db_, Unindexed());
}

void KeyIndex::SetHasSpace(bool has_space) {
  const absl::MutexLock lock(&mu_);
  has_space_ = has_space;
}

std::shared_ptr<const KeyIndex::Partitions> KeyIndex::Unindexed() const {
  const absl::ReaderMutexLock lock(&mu_);
  return unindexed_;
}

void KeyIndex::NoteDrop(PartitionId partition) {
  const absl::MutexLock lock(&mu_);
  unpurged_[partition] = ++drops_;
}

// `db_` records damage and fatal errors, and neither passes. So nothing is tried twice.
void KeyIndex::Run() {
  const auto unindexed = Unindexed();
  for (const PartitionId partition : *unindexed) {
    if (Build(partition).code() == StatusCode::kCancelled) return;
  }
  while (const auto drops = AwaitDrops()) {
    if (!Purge(*drops).ok()) return;
  }
}

// A purge reads the whole index, so the drops of one change of the cluster should share it.
std::optional<KeyIndex::Drops> KeyIndex::AwaitDrops() {
  const auto is_wanted = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopping_ || !unpurged_.empty();
  };
  const absl::MutexLock lock(&mu_, absl::Condition(&is_wanted));
  for (uint64_t seen = 0; std::exchange(seen, drops_) != drops_;) {
    mu_.AwaitWithTimeout(absl::Condition(&stopping_), absl::FromChrono(options_.purge_after));
  }
  return stopping_ ? std::nullopt : std::optional(unpurged_);
}

// Later generations are written by this process, and so have their entries.
Status KeyIndex::Build(PartitionId partition) {
  KVD_ASSIGN_OR_RETURN(const AppliedRecord applied, Open()->Applied(partition));
  const Generation generation = applied.generation;
  const auto add = [&](const std::vector<std::string>& keys) {
    rocksdb::WriteBatch batch;
    for (const std::string& key : keys) {
      MustAdd(batch.Put(KeyIndexKey({UserKey(key), partition, generation}), ""));
    }
    return WriteTo(db_, batch);
  };
  KVD_RETURN_IF_ERROR(
      InSteps(DataKey(partition, generation, ""), EndOfValues(partition, generation), add));
  return Seal(partition);
}

Status KeyIndex::Seal(PartitionId partition) {
  const absl::MutexLock no_writes(&write_mu_);
  KVD_ASSIGN_OR_RETURN(const auto applied, db_.Get({}, AppliedKey(partition)));
  rocksdb::WriteBatch batch;
  if (applied) MustAdd(batch.Put(SealKey(partition), SealOf(*applied)));
  KVD_RETURN_IF_ERROR(WriteTo(db_, batch));
  const absl::MutexLock lock(&mu_);
  Partitions unindexed = *unindexed_;
  unindexed.erase(partition);
  unindexed_ = std::make_shared<const Partitions>(std::move(unindexed));
  return OkStatus();
}

Status KeyIndex::Purge(const Drops& drops) {
  const auto purge = [&](std::vector<std::string> entries) {
    std::string key;
    std::erase_if(entries, [&](const std::string& bytes) {
      const auto entry = ParseKeyIndexKey(bytes, key);
      return entry && !drops.contains(entry->partition);
    });
    return DeleteDead(std::move(entries));
  };
  KVD_RETURN_IF_ERROR(InSteps(KeyIndexBound(""), EndOfKeyIndex(), purge));
  const absl::MutexLock no_writes(&write_mu_);
  rocksdb::WriteBatch batch;
  for (const auto& [partition, drop] : drops) {
    const absl::MutexLock lock(&mu_);
    if (unpurged_.at(partition) != drop) continue;
    unpurged_.erase(partition);
    MustAdd(batch.Delete(PurgeKey(partition)));
  }
  return WriteTo(db_, batch);
}

// The first look does the reading from disk, for which writes should not wait.
Status KeyIndex::DeleteDead(std::vector<std::string> entries) {
  KVD_RETURN_IF_ERROR(KeepDead(entries));
  if (entries.empty()) return OkStatus();
  const absl::MutexLock no_writes(&write_mu_);
  if (options_.publish) KVD_RETURN_IF_ERROR(PublishValuesOf(entries));
  KVD_RETURN_IF_ERROR(KeepDead(entries));
  rocksdb::WriteBatch batch;
  for (const std::string& entry : entries) MustAdd(batch.Delete(entry));
  options_.on_deleted(entries.size());
  return WriteTo(db_, batch);
}

Status KeyIndex::PublishValuesOf(const std::vector<std::string>& entries) const {
  std::string key;
  for (const std::string& bytes : entries) {
    const auto entry = ParseKeyIndexKey(bytes, key);
    if (!entry) return MalformedEntry();
    KVD_RETURN_IF_ERROR(options_.publish(entry->partition, entry->generation));
  }
  return OkStatus();
}

Status KeyIndex::KeepDead(std::vector<std::string>& entries) const {
  std::vector<std::string> dead;
  std::string key;
  for (std::string& bytes : entries) {
    const auto entry = ParseKeyIndexKey(bytes, key);
    if (!entry) return MalformedEntry();
    KVD_ASSIGN_OR_RETURN(const auto record,
                         db_.Get({}, DataKey(entry->partition, entry->generation, entry->key)));
    if (!record) dead.push_back(std::move(bytes));
  }
  entries = std::move(dead);
  return OkStatus();
}

Status KeyIndex::InSteps(std::string from, const std::string& to, const Work& work) {
  const auto may_go_on = [this]()
                             ABSL_SHARED_LOCKS_REQUIRED(mu_) { return has_space_ || stopping_; };
  while (true) {
    {
      const absl::MutexLock lock(&mu_, absl::Condition(&may_go_on));
      if (stopping_) return MakeStatus(StatusCode::kCancelled, "the store is being closed");
    }
    std::vector<std::string> keys;
    size_t bytes = 0;
    const auto take = [&](std::string_view key, std::string_view record) {
      keys.emplace_back(key);
      bytes += record.size();
      return keys.size() < kRecordsPerStep && bytes < kBytesPerStep;
    };
    KVD_RETURN_IF_ERROR(
        db_.VisitUncached(Database::Moment(db_), from, to, /*max_skips=*/0, take).status());
    if (keys.empty()) return OkStatus();
    from = keys.back() + '\0';
    KVD_RETURN_IF_ERROR(work(std::move(keys)));
    std::this_thread::yield();
  }
}

}  // namespace kvd::storage

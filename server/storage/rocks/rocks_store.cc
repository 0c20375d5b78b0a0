#include "server/storage/rocks/rocks_store.h"

#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "common/check.h"
#include "server/storage/files.h"
#include "server/storage/keys.h"
#include "server/storage/record.h"
#include "server/storage/rocks/block_policy.h"
#include "server/storage/rocks/bulk_loader.h"
#include "server/storage/rocks/database.h"
#include "server/storage/rocks/insert_hint.h"
#include "server/storage/rocks/key_filters.h"
#include "server/storage/rocks/key_index.h"
#include "server/storage/rocks/readable_keys.h"
#include "server/storage/rocks/reclaimer.h"
#include "server/storage/rocks/rocks_range.h"
#include "server/storage/rocks/scrubber.h"

namespace kvd::storage {
namespace {

// The newest table format that RocksDB 7.8 reads. A later RocksDB's default would produce files
// that a kvd on Debian 12 cannot open.
constexpr uint32_t kTableFormat = 5;

constexpr double kFilterBitsPerKey = 10;
constexpr double kMemtableFilterShare = 0.02;

// The block cache has few, and thus large, shards. Earlier releases wrote each file's index as a
// single block, and that block must fit into one shard.
constexpr int kCacheShardBits = 2;
// The share of the block cache in which data blocks cannot evict index blocks.
constexpr double kCacheShareOfIndexes = 0.75;

// Flushes and compactions that may run at a time. A machine with few CPUs needs several too,
// because they wait for the disk. Each takes some MiB of memory.
constexpr uint32_t kMinBackgroundJobs = 4;
constexpr uint32_t kMaxBackgroundJobs = 16;

// The key filters take their memory from the block cache.
constexpr uint64_t kCacheBytesPerKeyFilterByte = 16;

uint64_t KeyFilterBytes(const RocksStoreOptions& options) {
  return options.block_cache_bytes / kCacheBytesPerKeyFilterByte;
}

// About the size of a batch for RocksDB, with its entries of the key index.
size_t EncodedBytes(const StoreBatch& batch) {
  constexpr size_t kPerChange = 96;
  size_t bytes = kPerChange * batch.changes().size();
  for (const StoreBatch::Change& change : batch.changes()) {
    const auto* put = std::get_if<StoreBatch::Put>(&change);
    if (put != nullptr) bytes += 2 * put->key.size() + put->value.value.size();
  }
  return bytes;
}

class BatchBuilder {
 public:
  explicit BatchBuilder(size_t reserved_bytes) : batch_(reserved_bytes) {}

  void operator()(const StoreBatch::Put& put) {
    const std::string key = DataKey(put.partition, put.generation, put.key);
    const rocksdb::Slice key_slice(key);
    const ValueFraming framing = FramingOf(put.value);
    const std::array<rocksdb::Slice, 3> record{framing.header, put.value.value, framing.trailer};
    Expect(batch_.Put(rocksdb::SliceParts(&key_slice, 1), rocksdb::SliceParts(record.data(), 3)));
    put_bytes_ += put.key.size() + put.value.value.size();
  }

  void operator()(const StoreBatch::Delete& gone) {
    Expect(batch_.Delete(DataKey(gone.partition, gone.generation, gone.key)));
  }

  void operator()(const StoreBatch::SetApplied& applied) {
    Expect(batch_.Put(AppliedKey(applied.partition), EncodeApplied(applied.record)));
  }

  void operator()(const StoreBatch::DropGeneration& drop) {
    DeleteRange(BeginOfGeneration(drop.partition, drop.generation),
                EndOfGeneration(drop.partition, drop.generation));
  }

  void operator()(const StoreBatch::DropPartition& drop) {
    DeleteRange(AppliedKey(drop.partition), EndOfPartition(drop.partition));
  }

  void operator()(const StoreBatch::PutSession& put) {
    Expect(batch_.Put(SessionKey(put.partition, put.generation, put.session.client),
                      EncodeSession(put.session)));
  }

  void operator()(const StoreBatch::DeleteSession& gone) {
    Expect(batch_.Delete(SessionKey(gone.partition, gone.generation, gone.client)));
  }

  void operator()(const StoreBatch::SetTransaction& set) {
    const std::string key = TransactionKey(set.partition, set.generation, set.index);
    Expect(set.state ? batch_.Put(key, EncodeTransaction(set.index, *set.state))
                     : batch_.Delete(key));
  }

  void operator()(const StoreBatch::SetNote& set) {
    Expect(batch_.Put(NoteKey(set.partition, set.generation, set.number), EncodeNote(set.state)));
  }

  void operator()(const StoreBatch::SetDue& set) {
    const std::string key = IndexKey(set.partition, set.generation, set.entry);
    Expect(set.present ? batch_.Put(key, "") : batch_.Delete(key));
    if (!set.present) ++removed_due_;
  }

  [[nodiscard]] rocksdb::WriteBatch& batch() { return batch_; }
  [[nodiscard]] uint64_t put_bytes() const { return put_bytes_; }
  [[nodiscard]] uint64_t removed_due() const { return removed_due_; }

 private:
  // Building a batch in memory can fail only through a programming error.
  static void Expect(const rocksdb::Status& status) { KVD_CHECK(status.ok(), status.ToString()); }

  void DeleteRange(const std::string& from, const std::string& to) {
    KVD_CHECK(BeginsRange(from), "a range deletion gets no insert hint");
    Expect(batch_.DeleteRange(from, to));
  }

  rocksdb::WriteBatch batch_;
  uint64_t put_bytes_ = 0;
  uint64_t removed_due_ = 0;
};

// Sorts each run of consecutive puts and deletes by key, which does not change the batch's effect.
// RocksDB inserts ascending keys faster, because each search starts at the previous key.
std::vector<const StoreBatch::Change*> InKeyOrder(const StoreBatch& batch) {
  std::vector<const StoreBatch::Change*> ordered;
  std::vector<std::pair<std::string_view, const StoreBatch::Change*>> run;
  const auto end_run = [&] {
    if (!std::ranges::is_sorted(run)) std::ranges::sort(run);
    for (const auto& [key, change] : run) ordered.push_back(change);
    run.clear();
  };
  for (const StoreBatch::Change& change : batch.changes()) {
    if (const auto* put = std::get_if<StoreBatch::Put>(&change)) {
      run.emplace_back(put->key, &change);
    } else if (const auto* gone = std::get_if<StoreBatch::Delete>(&change)) {
      run.emplace_back(gone->key, &change);
    } else {
      end_run();
      ordered.push_back(&change);
    }
  }
  end_run();
  return ordered;
}

// A snapshot begins and ends with the drop of a generation, and on a new replica both are empty.
// Each drop would cost a purge of the whole key index, and its range deletion would slow down
// reads.
void RemoveEmptyDrops(const Database& db, StoreBatch& batch) {
  const auto fills_no_generation = [](const StoreBatch::Change& change) {
    return std::holds_alternative<StoreBatch::DropGeneration>(change) ||
           std::holds_alternative<StoreBatch::SetApplied>(change);
  };
  if (!std::ranges::all_of(batch.changes(), fills_no_generation)) return;
  std::erase_if(batch.changes(), [&](const StoreBatch::Change& change) {
    const auto* drop = std::get_if<StoreBatch::DropGeneration>(&change);
    return drop != nullptr && !db.MayHold(BeginOfGeneration(drop->partition, drop->generation),
                                          EndOfGeneration(drop->partition, drop->generation));
  });
}

StatusOr<std::vector<StoredSession>> ScanSessionsOf(const Database& db,
                                                    const rocksdb::ReadOptions& options,
                                                    PartitionId partition, Generation generation,
                                                    uint64_t from, size_t max_sessions) {
  std::vector<StoredSession> sessions;
  if (max_sessions == 0) return sessions;
  const auto collect = [&](std::string_view key, std::string_view record) -> StatusOr<bool> {
    const auto client = ClientOfSessionKey(key);
    if (!client) return MalformedRecord("a session under a key of another length");
    KVD_ASSIGN_OR_RETURN(StoredSession session, DecodeSession(partition, *client, record));
    sessions.push_back(std::move(session));
    return sessions.size() < max_sessions;
  };
  KVD_RETURN_IF_ERROR(db.Visit(options, SessionKey(partition, generation, from),
                               EndOfSessions(partition, generation), collect));
  return sessions;
}

class RocksSnapshot : public PartitionSnapshot {
 public:
  RocksSnapshot(const Database& db, std::unique_ptr<Database::Moment> moment, PartitionId partition,
                AppliedRecord applied)
      : db_(db), moment_(std::move(moment)), partition_(partition), applied_(std::move(applied)) {}

  [[nodiscard]] const AppliedRecord& applied() const override { return applied_; }
  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(Generation table,
                                                         std::string_view key) const override {
    rocksdb::ReadOptions uncached = moment_->options();
    uncached.fill_cache = false;
    return db_.GetValue(uncached, partition_, table, key);
  }
  [[nodiscard]] StatusOr<std::vector<StoredSession>> ScanSessions(
      uint64_t from, size_t max_sessions) const override {
    return ScanSessionsOf(db_, moment_->options(), partition_, applied_.generation, from,
                          max_sessions);
  }
  [[nodiscard]] std::unique_ptr<RangeReader> OpenRange(const KeyRange& range) const override {
    return std::make_unique<RocksRange>(db_, moment_, partition_, range, applied_);
  }

 private:
  const Database& db_;
  const std::shared_ptr<const Database::Moment> moment_;
  const PartitionId partition_;
  const AppliedRecord applied_;
};

class RocksStore : public StoreOnDisk {
 public:
  RocksStore(std::unique_ptr<Database> db, const RocksStoreOptions& options)
      : sizing_(options.sizing),
        db_(std::move(db)),
        filters_(*db_, KeyFilterBytes(options)),
        reclaimer_(*db_, sizing_.write_buffer_bytes / 4),
        loader_(*db_, sizing_.file_bytes),
        index_(*db_, {.purge_after = options.purge_after,
                      .on_deleted = std::bind_front(&Reclaimer::OnEntriesDeleted, &reclaimer_),
                      .publish = std::bind_front(&BulkLoader::Publish, &loader_)}),
        scrubber_(*db_, options.scrub_every, options.verify_other_files) {}

  [[nodiscard]] Status StartIndex() {
    const auto partitions = Partitions();
    if (partitions.ok()) index_.Start(*partitions);
    return db_->damage().ok() ? partitions.status() : OkStatus();
  }

  [[nodiscard]] Status Write(StoreBatch batch) override {
    const bool is_load = BulkLoader::Accepts(batch);
    if (!is_load) KVD_RETURN_IF_ERROR(loader_.FinishBefore(batch));
    RemoveEmptyDrops(*db_, batch);
    const std::vector<const StoreBatch::Change*> changes = InKeyOrder(batch);
    std::vector<const StoreBatch::Change*> rest;
    if (is_load) {
      KVD_ASSIGN_OR_RETURN(rest, loader_.Load(changes));
      has_loaded_ = true;
    }
    BatchBuilder builder(EncodedBytes(batch));
    for (const StoreBatch::Change* change : is_load ? rest : changes) std::visit(builder, *change);
    reclaimer_.OnWritten(builder.put_bytes(), builder.removed_due());
    KVD_RETURN_IF_ERROR(index_.Write(changes, builder.batch()));
    filters_.OnWritten(batch);
    return OkStatus();
  }

  [[nodiscard]] StatusOr<std::optional<StoredHead>> Head(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override {
    KVD_RETURN_IF_ERROR(db_->Check());
    if (!filters_.MayHold(partition, generation, key)) return std::nullopt;
    KVD_ASSIGN_OR_RETURN(const auto value, db_->GetValue({}, partition, generation, key));
    // On a slow disk, reading a partition for its filter would hold up all writes.
    if (!value && !is_slow()) filters_.OnMiss(partition, generation);
    return HeadOf(value);
  }

  [[nodiscard]] StatusOr<std::optional<StoredValue>> Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const override {
    return db_->GetValue({}, partition, generation, key);
  }
  [[nodiscard]] std::optional<KnownValue> Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const override;
  [[nodiscard]] StatusOr<std::vector<StoredKey>> Scan(PartitionId partition, Generation generation,
                                                      std::string_view from,
                                                      size_t max_keys) const override;
  [[nodiscard]] StatusOr<std::vector<StoredSession>> ScanSessions(
      PartitionId partition, Generation generation, uint64_t from,
      size_t max_sessions) const override;
  [[nodiscard]] StatusOr<std::unique_ptr<PartitionSnapshot>> OpenSnapshot(
      PartitionId partition) const override;
  [[nodiscard]] StatusOr<std::vector<DueKey>> ScanDue(PartitionId partition, Generation generation,
                                                      const DueKey& from, UnixMillis through,
                                                      size_t max_entries) const override;
  [[nodiscard]] StatusOr<std::unique_ptr<RangeReader>> OpenRange(
      PartitionId partition, const KeyRange& range) const override {
    return std::make_unique<RocksRange>(*db_, std::make_shared<Database::Moment>(*db_), partition,
                                        range);
  }
  [[nodiscard]] StatusOr<std::unique_ptr<IndexReader>> OpenIndex(
      std::span<const PartitionId> /*partitions*/) const override {
    return index_.Open();
  }
  [[nodiscard]] StatusOr<std::vector<PartitionId>> Partitions() const override;
  [[nodiscard]] StatusOr<std::optional<AppliedRecord>> Applied(PartitionId partition,
                                                               Tier tier) const override;
  [[nodiscard]] Status Flush() override {
    KVD_RETURN_IF_ERROR(db_->Flush());
    reclaimer_.OnFlushed();
    if (!has_loaded_.exchange(false)) return OkStatus();
    // Each received snapshot causes a flush, and with its entries of the key index that file
    // overlaps all of level 1, which would thus be rewritten for every few small snapshots.
    return db_->MergeSmallFiles(sizing_.write_buffer_bytes / 2);
  }
  [[nodiscard]] uint64_t disk_bytes() const override { return db_->disk_bytes(); }
  [[nodiscard]] bool is_slow() const override { return db_->is_slow(); }
  [[nodiscard]] Status VerifyFiles(PartitionId partition, uint64_t run,
                                   const IsCancelled& is_cancelled) const override {
    return scrubber_.VerifyFiles(partition, run, is_cancelled);
  }
  [[nodiscard]] StatusOr<bool> VisitNames(const NameVisitor& visit) const override;
  [[nodiscard]] Status damage() const override { return db_->damage(); }
  [[nodiscard]] bool was_damaged() const override { return db_->was_damaged(); }
  [[nodiscard]] RocksFigures figures() const override {
    RocksFigures figures = db_->figures();
    figures.unindexed_partitions = index_.unindexed();
    scrubber_.AddTo(figures);
    return figures;
  }
  void SetFreeSpace(uint64_t free_bytes) override {
    db_->SetCompactionSpace(free_bytes - std::min(free_bytes, sizing_.flush_bytes()));
    const bool has_space = free_bytes > sizing_.needed_bytes();
    index_.SetHasSpace(has_space);
    loader_.SetHasSpace(has_space);
  }
  [[nodiscard]] uint64_t passing_bytes() const override { return db_->passing_bytes(); }
  [[nodiscard]] uint64_t unmerged_bytes() const override { return db_->unmerged_bytes(); }
  [[nodiscard]] uint64_t BlockCacheNeeded() const override {
    constexpr double kShare = kCacheShareOfIndexes * (1 - 1.0 / kCacheBytesPerKeyFilterByte);
    return static_cast<uint64_t>(static_cast<double>(db_->LookupBytes()) / kShare);
  }

 private:
  const Sizing sizing_;
  const std::unique_ptr<Database> db_;
  mutable KeyFilters filters_;
  Reclaimer reclaimer_;
  BulkLoader loader_;
  std::atomic<bool> has_loaded_ = false;  // Since the last flush.
  KeyIndex index_;
  mutable Scrubber scrubber_;
};

std::optional<KnownValue> RocksStore::Peek(PartitionId partition, Generation generation,
                                           std::string_view key) const {
  const auto record = db_->Peek(DataKey(partition, generation, key));
  if (!record) return std::nullopt;
  if (!record->value) return KnownValue{std::nullopt};
  auto value = DecodeStoredValue(partition, key, *record->value);
  if (!value.ok()) return std::nullopt;
  return KnownValue{*std::move(value)};
}

StatusOr<std::vector<StoredKey>> RocksStore::Scan(PartitionId partition, Generation generation,
                                                  std::string_view from, size_t max_keys) const {
  std::vector<StoredKey> keys;
  if (max_keys == 0) return keys;
  const auto collect = [&](std::string_view data_key, std::string_view record) -> StatusOr<bool> {
    const std::string_view key = UserKey(data_key);
    KVD_ASSIGN_OR_RETURN(StoredValue value, DecodeStoredValue(partition, key, record));
    keys.push_back({.key = std::string(key), .value = std::move(value)});
    return keys.size() < max_keys;
  };
  KVD_RETURN_IF_ERROR(db_->Visit({}, DataKey(partition, generation, from),
                                 EndOfValues(partition, generation), collect));
  return keys;
}

StatusOr<std::vector<StoredSession>> RocksStore::ScanSessions(PartitionId partition,
                                                              Generation generation, uint64_t from,
                                                              size_t max_sessions) const {
  return ScanSessionsOf(*db_, {}, partition, generation, from, max_sessions);
}

StatusOr<std::unique_ptr<PartitionSnapshot>> RocksStore::OpenSnapshot(PartitionId partition) const {
  auto moment = std::make_unique<Database::Moment>(*db_);
  KVD_ASSIGN_OR_RETURN(const auto bytes, db_->Get(moment->options(), AppliedKey(partition)));
  AppliedRecord applied;
  if (bytes) {
    KVD_ASSIGN_OR_RETURN(applied, DecodeApplied(partition, *bytes));
  }
  return std::make_unique<RocksSnapshot>(*db_, std::move(moment), partition, std::move(applied));
}

StatusOr<std::vector<DueKey>> RocksStore::ScanDue(PartitionId partition, Generation generation,
                                                  const DueKey& from, UnixMillis through,
                                                  size_t max_entries) const {
  std::vector<DueKey> entries;
  const auto collect = [&](std::string_view key, std::string_view /*empty*/) -> StatusOr<bool> {
    auto entry = EntryOfIndexKey(key);
    if (!entry) return MalformedRecord("an entry of the expiry index that is too short");
    entries.push_back(*std::move(entry));
    return entries.size() < max_entries && entries.back().due <= through;
  };
  KVD_RETURN_IF_ERROR(db_->Visit({}, IndexKey(partition, generation, from),
                                 EndOfExpiryIndex(partition, generation), collect));
  return entries;
}

StatusOr<std::vector<PartitionId>> RocksStore::Partitions() const {
  std::vector<PartitionId> partitions;
  std::string from = AppliedKey(PartitionId{0});
  const std::string end = EndOfPartition(PartitionId{std::numeric_limits<uint32_t>::max()});
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto record,
                         db_->Glance(from, end, /*ignores_range_deletions=*/true));
    if (!record) return partitions;
    const auto partition = PartitionOfDataKey(record->key);
    if (!partition) {
      return MakeStatus(StatusCode::kDataLoss,
                        fmt::format("the data holds a record under a key of {} bytes, which no kvd "
                                    "writes",
                                    record->key.size()));
    }
    // A partition without an applied record is dropped, or has only a part of a snapshot.
    rocksdb::ReadOptions uncached;
    uncached.fill_cache = false;
    KVD_ASSIGN_OR_RETURN(const auto applied, db_->Get(uncached, AppliedKey(*partition)));
    if (applied) partitions.push_back(*partition);
    from = EndOfPartition(*partition);
  }
}

StatusOr<bool> RocksStore::VisitNames(const NameVisitor& visit) const {
  const KeyRange index{KeyIndexBound(""), EndOfKeyIndex()};
  std::string buffer;
  const auto show = [&](std::string_view key) {
    const auto name = index.Contains(key) ? ParseKeyIndexKey(key, buffer) : ParseDataKey(key);
    return name ? visit(*name) : OkStatus();
  };
  bool is_index_whole = true;
  for (std::vector<Database::File> files = db_->Files(); !files.empty(); files.pop_back()) {
    KVD_ASSIGN_OR_RETURN(const std::string hidden_below, VisitReadableKeys(files.back(), show));
    is_index_whole = is_index_whole && hidden_below <= index.start;
  }
  return is_index_whole;
}

StatusOr<std::optional<AppliedRecord>> RocksStore::Applied(PartitionId partition, Tier tier) const {
  rocksdb::ReadOptions options;
  if (tier == Tier::kFlushed) options.read_tier = rocksdb::kPersistedTier;
  KVD_ASSIGN_OR_RETURN(const auto bytes, db_->Get(options, AppliedKey(partition)));
  if (!bytes) return std::nullopt;
  KVD_ASSIGN_OR_RETURN(AppliedRecord record, DecodeApplied(partition, *bytes));
  return record;
}

rocksdb::CompressionType CompressionType(Compression compression) {
  switch (compression) {
    case Compression::kNone:
      return rocksdb::kNoCompression;
    case Compression::kLz4:
      return rocksdb::kLZ4Compression;
    case Compression::kZstd:
      return rocksdb::kZSTD;
    case Compression::kSnappy:
      return rocksdb::kSnappyCompression;
  }
  KVD_UNREACHABLE("unknown compression");
}

rocksdb::Options StoreOptions(const RocksStoreOptions& options) {
  rocksdb::Options rocks = SafeOptions(options.must_exist);
  rocks.paranoid_checks = !options.for_salvage;
  rocks.disable_auto_compactions = options.for_salvage;
  rocks.max_background_jobs =
      static_cast<int>(std::clamp(options.cpus, kMinBackgroundJobs, kMaxBackgroundJobs));
  rocks.write_buffer_size = options.sizing.memtable_bytes();
  rocks.compression = CompressionType(options.compression);
  // Small level-0 files are common, because adding or removing a replica causes a flush. Each such
  // file slows down every read, but compacting them rewrites level 1. The triggers balance the two.
  rocks.level0_file_num_compaction_trigger = options.sizing.merge_after;
  rocks.level0_slowdown_writes_trigger = options.sizing.slow_after;
  // Never stop writes: compactions are postponed on a full disk, and deletes must still proceed.
  rocks.level0_stop_writes_trigger = std::numeric_limits<int>::max();
  rocks.max_bytes_for_level_base = options.sizing.level_bytes;
  rocks.target_file_size_base = options.sizing.file_bytes;
  // The deletions of a huge key fit one small file. It must be split, or a full disk would have no
  // room to merge it with the files that it overlaps. A manual compaction can take twice this
  // limit.
  rocks.max_compaction_bytes = (options.sizing.needed_bytes() - options.sizing.flush_bytes()) / 3;
  // Most lookups miss the memtable. A Bloom filter lets them skip the search.
  rocks.memtable_whole_key_filtering = true;
  rocks.memtable_prefix_bloom_size_ratio = kMemtableFilterShare;
  rocks.memtable_insert_with_hint_prefix_extractor = std::make_shared<InsertHint>();
  // The default differs between versions. Dynamic sizes write no fewer bytes while the data grows.
  rocks.level_compaction_dynamic_level_bytes = false;
  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormat;
  table.checksum = rocksdb::kXXH3;
  table.flush_block_policy_factory = std::make_shared<BlockPolicyFactory>();
  table.block_cache =
      rocksdb::NewLRUCache(options.block_cache_bytes - KeyFilterBytes(options), kCacheShardBits,
                           /*strict_capacity_limit=*/false, kCacheShareOfIndexes);
  // Indexes and filters grow with the data, so they are partitioned and kept in the block cache.
  table.cache_index_and_filter_blocks = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  // A lookup asks each file of level 0, so theirs stay in the cache, unless they could fill it.
  if (options.block_cache_bytes >= options.sizing.write_buffer_bytes / 2) {
    table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kFlushedAndSimilar;
  }
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  rocks.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return rocks;
}

// DATA_LOSS if `path` has database files but no CURRENT: RocksDB would create an empty database.
Status CheckNotHeadless(const std::string& path) {
  const auto names = ListFolder(path);
  if (names.status().code() == StatusCode::kNotFound) return OkStatus();
  if (!names.ok()) return names.status();
  if (std::ranges::find(*names, "CURRENT") != names->end()) return OkStatus();
  for (const std::string& name : *names) {
    if (name.ends_with(".log") || name.ends_with(".sst")) {
      return MakeStatus(StatusCode::kDataLoss,
                        fmt::format("{}: holds {} but no CURRENT", path, name));
    }
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::unique_ptr<StoreOnDisk>> OpenRocksStore(const std::string& path,
                                                      const RocksStoreOptions& options) {
  KVD_RETURN_IF_ERROR(Annotate(CheckNotHeadless(path), "open store " + path));
  KVD_ASSIGN_OR_RETURN(
      auto db, Database::Open(StoreOptions(options), path, options.on_fatal, options.free_bytes));
  auto store = std::make_unique<RocksStore>(std::move(db), options);
  if (options.free_bytes) store->SetFreeSpace(*options.free_bytes);
  if (!options.for_salvage) KVD_RETURN_IF_ERROR(store->StartIndex());
  return store;
}

}  // namespace kvd::storage

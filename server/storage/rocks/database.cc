#include "server/storage/rocks/database.h"

#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/listener.h>
#include <rocksdb/statistics.h>
#include <rocksdb/table.h>
#if __has_include(<rocksdb/advanced_cache.h>)  // Defines rocksdb::Cache from RocksDB 8.0 on.
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <map>
#include <system_error>
#include <utility>

#include "common/compat.h"
#include "server/storage/disk_check.h"
#include "server/storage/files.h"
#include "server/storage/first_error.h"
#include "server/storage/rocks/ingested_files.h"
#include "server/storage/rocks/manifest.h"
#include "server/storage/rocks/owned_files.h"
#include "server/storage/rocks/watched_reads.h"

namespace kvd::storage {

namespace {

constexpr std::string_view kMustStop = "kvd must stop: check the disk and its free space";
constexpr std::string_view kCheckTheDisk = "check the disk";

StatusCode CodeOf(const rocksdb::Status& status) {
  if (status.IsNoSpace()) return StatusCode::kResourceExhausted;
  if (status.IsCorruption()) return StatusCode::kDataLoss;
  if (status.IsNotSupported()) return StatusCode::kFailedPrecondition;
  return StatusCode::kInternal;
}

// Converts a RocksDB error to a Status, and appends `remedy` as advice for the operator. Corruption
// gets no advice here, because the daemon adds its own.
Status Convert(const rocksdb::Status& status, std::string_view doing, std::string_view remedy) {
  std::string message = fmt::format("{}: {}", doing, status.ToString());
  if (!status.IsCorruption()) message += fmt::format("; {}", remedy);
  return MakeStatus(CodeOf(status), std::move(message));
}

// RocksDB reports errno only as text.
bool LacksResources(const rocksdb::Status& status) {
  return std::ranges::any_of(kResourceErrors, [&](int error) {
    return status.ToString().find(std::generic_category().message(error)) != std::string::npos;
  });
}

// SstFileManager fails the database when the files reach its space limit, and postpones compactions
// that would come within its "compaction buffer" of that limit. We want only the postponing. So
// this huge value is both added to the limit and used as the buffer.
constexpr uint64_t kBeyondAnyDisk = uint64_t{1} << 60U;

uint64_t IntProperty(rocksdb::DB& db, const std::string& property) {
  uint64_t value = 0;
  db.GetIntProperty(property, &value);
  return value;
}

// Total stall time. RocksDB exposes it only as text in its statistics.
Duration StalledSince(rocksdb::DB& db) {
  std::map<std::string, std::string> stats;
  db.GetMapProperty(rocksdb::DB::Properties::kDBStats, &stats);
  const auto found = stats.find("db.user_write_stall_micros");
  if (found == stats.end()) return Duration::zero();
  return std::chrono::microseconds(std::strtoll(found->second.c_str(), nullptr, 10));
}

std::string DamageMarkIn(const std::string& folder) {
  return folder + "/DAMAGE_FOUND";
}

}  // namespace

// Collects errors, including those of background threads, which have no caller to return them to.
class Errors : public rocksdb::EventListener {
 public:
  Errors(std::string path, Database::OnFatal on_fatal)
      : fatal(std::move(on_fatal)), path_(std::move(path)) {}

  // A compaction that finds corruption has changed nothing, so the database stays usable.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    const Status converted = Convert(*error, "flush or compact " + path_, kMustStop);
    if (reason != rocksdb::BackgroundErrorReason::kCompaction || !error->IsCorruption()) {
      return fatal.Fail(converted);
    }
    damage.Fail(converted);
    has_merge_failed = true;
    *error = rocksdb::Status::OK();
  }

  FirstError fatal;
  FirstError damage{[this](const Status& found) {
    ReplaceFile(DamageMarkIn(path_), Message(found) + "\n").IgnoreError();
  }};
  std::atomic<bool> has_merge_failed = false;

 private:
  const std::string path_;
};

class EventCounters : public rocksdb::EventListener {
 public:
  // Collects counters only, because RocksDB's timers would read the clock twice for every read.
  EventCounters() { statistics_->set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

  [[nodiscard]] const std::shared_ptr<rocksdb::Statistics>& statistics() const {
    return statistics_;
  }

  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& done) override {
    const rocksdb::TableProperties& table = done.table_properties;
    flushed_bytes_ += table.data_size + table.index_size + table.filter_size;
  }

  void OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& done) override {
    read_bytes_ += done.stats.total_input_bytes;
    written_bytes_ += done.stats.total_output_bytes;
  }

  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& now) override {
    using enum rocksdb::WriteStallCondition;
    if (now.condition.prev == kNormal && now.condition.cur != kNormal) ++stalls_;
  }

  [[nodiscard]] uint64_t flushed_bytes() const { return flushed_bytes_; }

  void AddTo(RocksFigures& figures) const {
    figures.flushed_bytes = flushed_bytes_;
    figures.compaction_read_bytes = read_bytes_;
    figures.compaction_written_bytes = written_bytes_;
    figures.stalls = stalls_;
    figures.block_cache_hits = statistics_->getTickerCount(rocksdb::BLOCK_CACHE_HIT);
    figures.block_cache_misses = statistics_->getTickerCount(rocksdb::BLOCK_CACHE_MISS);
  }

 private:
  const std::shared_ptr<rocksdb::Statistics> statistics_ = rocksdb::CreateDBStatistics();
  std::atomic<uint64_t> flushed_bytes_ = 0;
  std::atomic<uint64_t> read_bytes_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> stalls_ = 0;
};

rocksdb::Options SafeOptions(bool must_exist) {
  rocksdb::Options options;
  options.create_if_missing = !must_exist;
  options.max_open_files = -1;
  options.max_write_buffer_number = 2;
  options.max_bgerror_resume_count = 0;
  options.keep_log_file_num = 10;
  options.max_log_file_size = size_t{1} << 20U;
  options.max_manifest_file_size = uint64_t{32} << 20U;  // A start replays all of it.
  options.bytes_per_sync = uint64_t{1} << 20U;
  options.recycle_log_file_num = 0;
  options.wal_compression = rocksdb::kNoCompression;
  // The default mode silently drops everything after the first damaged batch.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // RocksDB's flush at shutdown waits for compactions, which never run on a full disk. ~Database()
  // therefore does the flush itself.
  options.avoid_flush_during_shutdown = true;
  // kvd does not read RocksDB's periodic statistics, and they would need a timer thread.
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

StatusOr<std::unique_ptr<Database>> Database::Open(rocksdb::Options options,
                                                   const std::string& path, OnFatal on_fatal,
                                                   std::optional<uint64_t> compaction_space) {
  std::unique_ptr<Database> db(new Database(path, std::move(on_fatal)));
  options.listeners.push_back(db->errors_);
  options.listeners.push_back(db->ingested_);
  options.listeners.push_back(db->event_counters_);
  options.statistics = db->event_counters_->statistics();
  options.env = db->env_.get();
  options.sst_file_manager = db->files_;
  options.sst_file_manager->SetCompactionBufferSize(kBeyondAnyDisk);
  // Existing files count against `compaction_space` too, which errs on the safe side.
  if (compaction_space)
    options.sst_file_manager->SetMaxAllowedSpaceUsage(kBeyondAnyDisk + *compaction_space);
  const rocksdb::Status opened = compat::OpenRocksDb(options, path, db->db_);
  if (opened.ok()) return db;
  if (opened.IsInvalidArgument() && !options.create_if_missing) {
    return MakeStatus(StatusCode::kDataLoss,
                      fmt::format("open {}: {}; a database that should be there is not", path,
                                  opened.ToString()));
  }
  return Convert(opened, "open " + path,
                 opened.IsNotSupported() ? "start the newer kvd that wrote it" : kCheckTheDisk);
}

Database::Database(const std::string& path, OnFatal on_fatal)
    : path_(path),
      env_(rocksdb::NewCompositeEnv(
          std::make_shared<WatchedReads>(FilesOfTheOwner()->GetFileSystem()))),
      errors_(std::make_shared<Errors>(path, std::move(on_fatal))),
      event_counters_(std::make_shared<EventCounters>()),
      ingested_(std::make_shared<IngestedFiles>()),
      files_(rocksdb::NewSstFileManager(FilesOfTheOwner())) {}

Database::~Database() {
  if (db_ == nullptr) return;
  // A failed flush loses nothing: unflushed writes are replayed from the Raft log.
  if (Check().ok()) Flush().IgnoreError();
  db_->Close().PermitUncheckedError();
}

Status Database::Check() const {
  return errors_->fatal.Check();
}

Status Database::damage() const {
  return errors_->damage.Check();
}

bool Database::was_damaged() const {
  return env_->FileExists(DamageMarkIn(path_)).ok();
}

void Database::ForgetEarlierDamage() const {
  RemoveFile(DamageMarkIn(path_)).IgnoreError();
}

std::vector<Database::File> Database::Files() const {
  std::vector<rocksdb::LiveFileMetaData> live;
  db_->GetLiveFilesMetaData(&live);
  std::vector<File> files;
  files.reserve(live.size());
  for (const rocksdb::LiveFileMetaData& file : live) {
    files.push_back(
        {path_ + "/" + file.relative_filename, file.size, file.smallestkey, file.largestkey});
  }
  return files;
}

Status Database::Verify(const File& file, const std::shared_ptr<rocksdb::RateLimiter>& pace) const {
  rocksdb::Options options;  // With a block cache of its own.
  options.env = env_.get();
  options.rate_limiter = pace;
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  read.rate_limiter_priority = rocksdb::Env::IO_LOW;
  rocksdb::Status verified;
  for (const bool is_direct : {true, false}) {  // Some file systems have no direct I/O.
    rocksdb::EnvOptions access;
    access.use_direct_reads = is_direct;
    verified = rocksdb::VerifySstFileChecksum(options, access, read, file.path);
    if (!verified.IsIOError()) break;
  }
  // RocksDB reports a file that is deleted right after it was opened as empty, and so as corrupt.
  if (verified.ok() || std::ranges::count(Files(), file.path, &File::path) == 0) return OkStatus();
  return MakeStatus(LacksResources(verified) ? StatusCode::kUnavailable : StatusCode::kDataLoss,
                    fmt::format("verify {}: {}", file.path, verified.ToString()));
}

Status Database::VerifyManifest() const {
  return storage::VerifyManifest(*db_);
}

void Database::NoteDamage(const Status& found) const {
  errors_->damage.Fail(MakeStatus(StatusCode::kDataLoss, Message(found)));
}

void Database::EmptyCache() const {
  const rocksdb::Options options = db_->GetOptions();
  options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()
      ->block_cache->EraseUnRefEntries();
}

bool Database::is_slow() const {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-static-cast-downcast): Open() has put it there.
  return static_cast<const WatchedReads&>(*env_->GetFileSystem()).is_slow();
}

Status Database::Fatal(const rocksdb::Status& status, std::string_view doing) const {
  Status error = Convert(status, fmt::format("{} {}", doing, path_), kMustStop);
  errors_->fatal.Fail(error);
  return error;
}

Status Database::ReadError(const rocksdb::Status& status) const {
  if (status.IsPathNotFound()) return ReadError(rocksdb::Status::Corruption(status.ToString()));
  // RocksDB 7.8 may lose data if it continues after an I/O error on a read. Detected corruption
  // does not spread, so it is not fatal.
  if (!status.IsCorruption()) return Fatal(status, "read");
  Status error = Convert(status, "read " + path_, "");
  errors_->damage.Fail(error);
  return error;
}

Status Database::Write(const rocksdb::WriteOptions& options, rocksdb::WriteBatch& batch) {
  KVD_RETURN_IF_ERROR(Check());
  ingest_mu_.ReaderLock();
  const rocksdb::Status written = db_->Write(options, &batch);
  ingest_mu_.ReaderUnlock();
  return written.ok() ? OkStatus() : Fatal(written, "write");
}

Status Database::Flush() {
  KVD_RETURN_IF_ERROR(Check());
  rocksdb::FlushOptions at_once;
  at_once.allow_write_stall = true;  // Do not wait for compactions, which may be postponed.
  const rocksdb::Status flushed = db_->Flush(at_once);
  return flushed.ok() ? OkStatus() : Fatal(flushed, "flush");
}

// RocksDB 7.8 orders level 0 by sequence numbers, and can get that wrong if an ingested file has a
// number from the midst of a memtable (rocksdb#10922). So a file either needs no number and goes
// to the last level, or it gets one while the memtables are empty, just like a flushed file.
StatusOr<bool> Database::Ingest(const std::string& file) {
  KVD_RETURN_IF_ERROR(Check());
  rocksdb::IngestExternalFileOptions numbered;
  numbered.move_files = true;
  numbered.write_global_seqno = false;    // Verify() would take the changed file for damaged.
  numbered.allow_blocking_flush = false;  // Only a flush of all memtables is safe.
  rocksdb::IngestExternalFileOptions unnumbered = numbered;
  unnumbered.allow_global_seqno = false;
  unnumbered.snapshot_consistency = false;
  unnumbered.fail_if_not_bottommost_level = true;
  rocksdb::Status ingested = db_->IngestExternalFile({file}, unnumbered);
  if (ingested.IsTryAgain() || ingested.IsInvalidArgument()) {  // It overlaps something.
    const absl::MutexLock no_writes(&ingest_mu_);
    KVD_RETURN_IF_ERROR(Flush());
    ingested = db_->IngestExternalFile({file}, numbered);
  }
  if (ingested.IsCorruption()) ReadError(ingested).IgnoreError();
  KVD_RETURN_IF_ERROR(Check());
  return ingested.ok();
}

bool Database::UsesLastLevel() const {
  const std::string level = std::to_string(db_->NumberLevels() - 1);
  std::string files;
  return db_->GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + level, &files) &&
         files != "0";
}

uint64_t Database::BytesIn(const std::string& from, const std::string& to) const {
  const rocksdb::Range range(from, to);
  uint64_t bytes = 0;
  db_->GetApproximateSizes(&range, 1, &bytes).PermitUncheckedError();  // On error, estimate 0.
  return bytes;
}

double Database::BytesOnDisk(uint64_t index_bytes) const {
  rocksdb::TablePropertiesCollection tables;
  db_->GetPropertiesOfAllTables(&tables).PermitUncheckedError();
  uint64_t raw = 0;
  uint64_t stored = 0;
  for (const auto& [name, table] : tables) {
    // Each key is also in the index.
    raw += table->raw_key_size / (index_bytes > 0 ? 2 : 1) + table->raw_value_size;
    stored += table->data_size;
  }
  stored -= std::min(stored, index_bytes);
  return raw == 0 ? 1 : static_cast<double>(stored) / static_cast<double>(raw);
}

uint64_t Database::LookupBytes() const {
  rocksdb::TablePropertiesCollection tables;
  db_->GetPropertiesOfAllTables(&tables).PermitUncheckedError();
  uint64_t bytes = 0;
  // Half of the records are entries of the key index, whose filters are never read.
  for (const auto& [name, table] : tables) bytes += table->index_size + table->filter_size / 2;
  return bytes;
}

Status Database::Merge(const std::string& from, const std::string& to, bool rewrites_lowest) {
  KVD_RETURN_IF_ERROR(Check());
  const rocksdb::Slice begin(from);
  const rocksdb::Slice end(to);
  rocksdb::CompactRangeOptions at_once;
  at_once.allow_write_stall = true;
  if (rewrites_lowest)
    at_once.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const rocksdb::Status merged = db_->CompactRange(at_once, &begin, &end);
  if (merged.ok()) return OkStatus();
  if (merged.IsCompactionTooLarge()) {
    return MakeStatus(StatusCode::kResourceExhausted, "no room to merge files");
  }
  if (merged.IsIncomplete()) return MakeStatus(StatusCode::kCancelled, "merging was stopped");
  return merged.IsCorruption() ? ReadError(merged) : Fatal(merged, "merge files of");
}

Status Database::MergeSmallFiles(uint64_t max_bytes) {
  constexpr size_t kMinFiles = 4;
  rocksdb::ColumnFamilyMetaData all;
  db_->GetColumnFamilyMetaData(&all);
  const auto& newest_first = all.levels.at(0).files;
  const int trigger = db_->GetOptions().level0_file_num_compaction_trigger;
  if (std::ssize(newest_first) + 1 < trigger) return OkStatus();
  std::vector<std::string> names;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& file : newest_first) {
    bytes += file.size;
    if (file.being_compacted || bytes > max_bytes) break;
    names.push_back(file.name);
  }
  if (names.size() < kMinFiles) return OkStatus();
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // Means that of the database.
  rocksdb::CompactionJobInfo done;
  // Listeners are told of I/O errors and of corruption, but not of success.
  const rocksdb::Status merged =
      db_->CompactFiles(options, names, /*output_level=*/0, /*output_path_id=*/-1, nullptr, &done);
  if (merged.ok()) event_counters_->OnCompactionCompleted(db_.get(), done);
  return Check();
}

// Once a compaction has found corruption, this grants no space at all. That stops compactions,
// which would otherwise fail again and again.
void Database::SetCompactionSpace(uint64_t bytes) {
  if (errors_->has_merge_failed) bytes = 0;
  files_->SetMaxAllowedSpaceUsage(files_->GetTotalSize() + bytes + kBeyondAnyDisk);
}

uint64_t Database::sequence() const {
  return db_->GetLatestSequenceNumber();
}

bool Database::HasMomentBefore(uint64_t write) const {
  uint64_t oldest = 0;  // Stays 0 if there is no snapshot.
  db_->GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest);
  return oldest != 0 && oldest < write;
}

void Database::StopMerging() {
  db_->DisableManualCompaction();
}

uint64_t Database::passing_bytes() const {
  const uint64_t live = IntProperty(*db_, rocksdb::DB::Properties::kLiveSstFilesSize);
  const uint64_t all = disk_bytes();
  return all - std::min(all, live);
}

uint64_t Database::level_bytes(size_t level) const {
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(&files);
  return files.levels.at(level).size;
}

uint64_t Database::flushed_bytes() const {
  return event_counters_->flushed_bytes();
}

uint64_t Database::disk_bytes() const {
  return files_->GetTotalSize() + ingested_->bytes();
}

RocksFigures Database::figures() const {
  using Properties = rocksdb::DB::Properties;
  RocksFigures figures{
      .block_cache_bytes = IntProperty(*db_, Properties::kBlockCacheUsage),
      .memtable_bytes = IntProperty(*db_, Properties::kCurSizeAllMemTables),
      .pending_compaction_bytes = IntProperty(*db_, Properties::kEstimatePendingCompactionBytes),
      .running_compactions = IntProperty(*db_, Properties::kNumRunningCompactions),
      .running_flushes = IntProperty(*db_, Properties::kNumRunningFlushes),
      .stalled = StalledSince(*db_)};
  event_counters_->AddTo(figures);
  return figures;
}

}  // namespace kvd::storage

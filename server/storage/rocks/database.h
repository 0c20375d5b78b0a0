// One RocksDB database. It is opened with options that are known to be safe in RocksDB 7.8.3, and
// cannot be used any more after the first error that leaves its state in doubt.
//
// Private to rocks/: the module's public headers do not expose RocksDB's types.
//
// Threading: thread-safe.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/write_batch.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/key_range.h"
#include "common/status.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/rocks/first_blocks.h"
#include "server/storage/store.h"

namespace kvd::storage {

// Base options that are safe in RocksDB 7.8.3, independent of the stored data.
[[nodiscard]] rocksdb::Options SafeOptions(bool must_exist);

// Records the first fatal error and the first corruption.
class Errors;

class EventCounters;
class IngestedFiles;
class RangeDeletionGuard;

class Database {
 public:
  // Called at most once with the error that made the database unusable. It may run on any thread,
  // but never under a lock of kvd.
  using OnFatal = std::function<void(const Status&)>;

  // `compaction_space` limits compactions until SetCompactionSpace() is called; nullopt means no
  // limit. DATA_LOSS if the files are inconsistent, or if there is no database and `options`
  // forbids creating one. FAILED_PRECONDITION if a newer RocksDB wrote the files.
  [[nodiscard]] static StatusOr<std::unique_ptr<Database>> Open(
      rocksdb::Options options, const std::string& path, OnFatal on_fatal,
      std::optional<uint64_t> compaction_space);

  // Flushes, unless the database failed, and closes.
  ~Database();
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // The error that made the database unusable, or OK. Reads and writes check it first.
  [[nodiscard]] Status Check() const;

  // Makes the database unusable, and returns the error. Its path follows `doing` in the message.
  [[nodiscard]] Status Fatal(const rocksdb::Status& status, std::string_view doing) const;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] rocksdb::Options options() const { return db_->GetOptions(); }

  // The first corruption that a read or a compaction found, or OK. Undamaged data can still be read
  // and written.
  [[nodiscard]] Status damage() const;

  // Whether damage was found in this run or an earlier one. A file in the folder says so.
  [[nodiscard]] bool was_damaged() const;
  void ForgetEarlierDamage() const;

  struct File {
    std::string path;
    uint64_t bytes = 0;
    std::string first_key;
    std::string last_key;
  };
  [[nodiscard]] std::vector<File> Files() const;  // Newer data first.

  // Reads a file past the caches, at `pace` unless that is null. OK also if a compaction has
  // deleted the file. UNAVAILABLE if the process lacks the resources, and DATA_LOSS for any other
  // failure.
  [[nodiscard]] Status Verify(const File& file,
                              const std::shared_ptr<rocksdb::RateLimiter>& pace) const;

  // See manifest.h.
  [[nodiscard]] Status VerifyManifest() const;

  // Sets damage(), unless it is set already.
  void NoteDamage(const Status& found) const;

  void EmptyCache() const;
  [[nodiscard]] bool is_slow() const;

  // Write() applies `batch`; Flush() flushes the memtables. Any error makes the database unusable.
  [[nodiscard]] Status Write(const rocksdb::WriteOptions& options, rocksdb::WriteBatch& batch);
  [[nodiscard]] Status Flush();

  // Moves an SST file into the database, durably, and perhaps ahead of earlier writes to other
  // keys. Existing snapshots may see it. Returns false and leaves the file if RocksDB refuses it,
  // for example because a neighbouring block is damaged.
  [[nodiscard]] StatusOr<bool> Ingest(const std::string& file);

  // Whether the last level has files. Below some TiB of data, only ingestion starts that level.
  [[nodiscard]] bool UsesLastLevel() const;

  struct Record {
    std::string key;
    std::string value;
  };

  // Reads `key`; nullopt if absent. A damaged block or a bad sector is DATA_LOSS.
  [[nodiscard]] StatusOr<std::optional<std::string>> Get(const rocksdb::ReadOptions& options,
                                                         const std::string& key) const;

  // Like Get(), for a user's key or a part. It copies the value only once.
  [[nodiscard]] StatusOr<std::optional<StoredValue>> GetValue(const rocksdb::ReadOptions& options,
                                                              PartitionId partition,
                                                              Generation generation,
                                                              std::string_view key) const;

  // Peek() is like Get(), but reads only memory. It returns nullopt if the caller must use Get().
  struct Known {
    std::optional<std::string> value;
  };
  [[nodiscard]] std::optional<Known> Peek(const std::string& key) const;

  // The first record in [from, to). Does not fill the block cache. Damage may hide records in
  // silence unless range deletions are ignored (range_deletions.h).
  [[nodiscard]] StatusOr<std::optional<Record>> Glance(const std::string& from,
                                                       const std::string& to,
                                                       bool ignores_range_deletions = false) const;

  // If false, [from, to) has no record. May be true for deleted records, and is true on an error.
  [[nodiscard]] bool MayHold(const std::string& from, const std::string& to) const;

  // Visits the records in [from, to), in order and from one snapshot, until `visit` returns false
  // or fails. After an error, the records already visited may be wrong.
  using Visitor = std::function<StatusOr<bool>(std::string_view key, std::string_view value)>;
  [[nodiscard]] Status Visit(const rocksdb::ReadOptions& options, const std::string& from,
                             const std::string& to, const Visitor& visit) const;

  // A RocksDB snapshot. Must be destroyed before the database.
  class Moment {
   public:
    explicit Moment(const Database& db) : db_(db), snapshot_(db.db_->GetSnapshot()) {}
    ~Moment() { db_.db_->ReleaseSnapshot(snapshot_); }
    Moment(const Moment&) = delete;
    Moment& operator=(const Moment&) = delete;

    [[nodiscard]] rocksdb::ReadOptions options() const;

   private:
    const Database& db_;
    const rocksdb::Snapshot* const snapshot_;
  };

  // Like Visit(), but does not fill the block cache, and stops early after skipping `max_skips`
  // deleted or overwritten records in a row (0: no limit). If it stops early, it returns the key at
  // which to resume: all records before that key in `direction` were visited.
  [[nodiscard]] StatusOr<std::optional<std::string>> VisitUncached(
      const Moment& moment, const std::string& from, const std::string& to, uint64_t max_skips,
      const Visitor& visit, Direction direction = Direction::kForward) const;

  // Visits several ranges of one moment with one iterator, which costs as much to create as to
  // seek. Must be destroyed before the moment. Confined to one thread. It ignores range
  // deletions, which never reach the key index.
  class Cursor {
   public:
    Cursor(const Database& db, const Moment& moment, uint64_t max_skips)
        : db_(db), moment_(moment), max_skips_(max_skips) {}
    Cursor(const Cursor&) = delete;
    Cursor& operator=(const Cursor&) = delete;

    // Like VisitUncached(), but fills the block cache. `visit` must not use this cursor.
    [[nodiscard]] StatusOr<std::optional<std::string>> Visit(const std::string& from,
                                                             const std::string& to,
                                                             const Visitor& visit,
                                                             Direction direction);

   private:
    const Database& db_;
    const Moment& moment_;
    const uint64_t max_skips_;
    KeyRange range_;
    // The bounds of `range_`. They are read anew at each seek (rocksdb#5883).
    rocksdb::Slice lower_;
    rocksdb::Slice upper_;
    std::unique_ptr<rocksdb::Iterator> iterator_;
  };

  // Approximate bytes that [from, to) occupies in the files.
  [[nodiscard]] uint64_t BytesIn(const std::string& from, const std::string& to) const;

  // Average bytes on disk per byte of keys and values; 1 while there are no files. The key index,
  // which takes `index_bytes`, is left out.
  [[nodiscard]] double BytesOnDisk(uint64_t index_bytes) const;

  // About the size of the filters and indexes that lookups of keys read.
  [[nodiscard]] uint64_t LookupBytes() const;

  // Compacts the files that hold [from, to), level by level, dropping all deleted and overwritten
  // records. Takes as long as writing the range. May stop half-way with RESOURCE_EXHAUSTED (no disk
  // space) or CANCELLED (StopMerging()). Any other error except corruption is fatal.
  //
  // A file of the lowest level is left alone if no file above overlaps it. It can have garbage only
  // if a snapshot needed that when the file was written. `rewrites_lowest` includes such files.
  [[nodiscard]] Status Merge(const std::string& from, const std::string& to,
                             bool rewrites_lowest = false);

  // If one more file in level 0 would start a compaction, compacts the newest ones there into one
  // of at most `max_bytes`. Does nothing if they are too few, in use, or if space is short.
  [[nodiscard]] Status MergeSmallFiles(uint64_t max_bytes);

  // Lets compactions use at most `bytes` of the currently free disk space. A compaction that needs
  // more is postponed, because running out of space would make the database fail.
  void SetCompactionSpace(uint64_t bytes);

  [[nodiscard]] uint64_t sequence() const;

  // Whether a snapshot older than sequence number `write` exists. Compactions cannot drop the data
  // that such a snapshot sees.
  [[nodiscard]] bool HasMomentBefore(uint64_t write) const;

  // Cancels running and future calls of Merge().
  void StopMerging();

  // The size of all SST files. Does not ask the file system.
  [[nodiscard]] uint64_t disk_bytes() const;
  // The size of the SST files that are obsolete or still being written.
  [[nodiscard]] uint64_t passing_bytes() const;
  // The size of levels 0 and 1, which are the input of the largest compaction.
  [[nodiscard]] uint64_t unmerged_bytes() const { return level_bytes(0) + level_bytes(1); }
  [[nodiscard]] uint64_t level_bytes(size_t level) const;
  [[nodiscard]] uint64_t flushed_bytes() const;
  [[nodiscard]] RocksFigures figures() const;

 private:
  Database(const std::string& path, OnFatal on_fatal);

  [[nodiscard]] StatusOr<std::optional<std::string>> VisitWith(
      rocksdb::ReadOptions options, const std::string& from, const std::string& to,
      const Visitor& visit, Direction direction = Direction::kForward) const;
  [[nodiscard]] StatusOr<std::optional<std::string>> Walk(
      rocksdb::Iterator& it, const std::string& from, const std::string& to, const Visitor& visit,
      Direction direction, const RangeDeletionGuard* guard = nullptr) const;
  [[nodiscard]] Status ReadError(const rocksdb::Status& status) const;

  const std::string path_;
  const std::unique_ptr<rocksdb::Env> env_;  // Its file system is a WatchedReads.
  const std::shared_ptr<Errors> errors_;
  const std::shared_ptr<EventCounters> event_counters_;
  const std::shared_ptr<IngestedFiles> ingested_;
  const std::shared_ptr<rocksdb::SstFileManager> files_;
  std::unique_ptr<rocksdb::DB> db_;  // Null only if Open() fails.
  mutable FirstBlocks first_blocks_;
  absl::Mutex ingest_mu_;  // Writes share it. An ingestion that needs an empty memtable owns it.
};

}  // namespace kvd::storage

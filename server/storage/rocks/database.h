// One RocksDB database. It is opened with options that are known to be safe in RocksDB 7.8.3, and
// cannot be used any more after the first error that leaves its state in doubt.
//
// Private to rocks/: the room's other headers do not show RocksDB's types.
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

#include "common/status.h"
#include "server/storage/rocks/figures.h"
#include "server/storage/rocks/first_blocks.h"

namespace kvd::storage {

// The options that were found safe, whatever is stored.
[[nodiscard]] rocksdb::Options SafeOptions(bool must_exist);

// The first fatal error, and the first damage.
class Errors;

// What background threads have done.
class EventCounters;

class Database {
 public:
  // Called at most once, from any thread and never under a lock of ours, with the error that made
  // the database unusable.
  using OnFatal = std::function<void(const Status&)>;

  // `room`: see SetRoomToMerge(), until that is called; nullopt: any.
  // DATA_LOSS if the files contradict each other, or if `options` does not allow to create the
  // database and there is none; FAILED_PRECONDITION if a newer RocksDB wrote them.
  [[nodiscard]] static StatusOr<std::unique_ptr<Database>> Open(rocksdb::Options options,
                                                                const std::string& path,
                                                                OnFatal on_fatal,
                                                                std::optional<uint64_t> room);

  // Flushes, unless the database failed, and closes.
  ~Database();
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // The error that made the database unusable; OK until then. Every command and query below checks
  // it first.
  [[nodiscard]] Status Check() const;

  // The first damage that a read or a merge has met; OK until then. The rest can still be read and
  // written.
  [[nodiscard]] Status damage() const;

  // Any error is fatal.
  [[nodiscard]] Status Write(const rocksdb::WriteOptions& options, rocksdb::WriteBatch& batch);
  [[nodiscard]] Status Flush();

  struct Record {
    std::string key;
    std::string value;
  };

  // A damaged block is DATA_LOSS; an error of the disk is fatal.
  [[nodiscard]] StatusOr<std::optional<std::string>> Get(const rocksdb::ReadOptions& options,
                                                         const std::string& key) const;

  // As Get(), of what is in memory; nullopt: ask Get().
  struct Known {
    std::optional<std::string> value;
  };
  [[nodiscard]] std::optional<Known> Peek(const std::string& key) const;

  // The first record in [from, to).
  [[nodiscard]] StatusOr<std::optional<Record>> First(const std::string& from,
                                                      const std::string& to) const;

  // As First(), for whoever looks at much that nobody else will ask for: leaves the cache as it is.
  [[nodiscard]] StatusOr<std::optional<Record>> Glance(const std::string& from,
                                                       const std::string& to) const;

  // Shows the records in [from, to), in order and as of one moment, until there is none or `visit`
  // answers false or fails. After an error, what was shown may be wrong.
  using Visitor = std::function<StatusOr<bool>(std::string_view key, std::string_view value)>;
  [[nodiscard]] Status Visit(const std::string& from, const std::string& to,
                             const Visitor& visit) const;

  // One moment, kept readable until it is destroyed, which must be before the database is.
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

  // As of `moment`.
  [[nodiscard]] Status Visit(const Moment& moment, const std::string& from, const std::string& to,
                             const Visitor& visit) const;

  // Likewise, and leaves the cache as it is. Gives up after `max_skips` deleted or overwritten
  // records in a row, and then answers a key below which it has shown everything.
  [[nodiscard]] StatusOr<std::optional<std::string>> VisitUncached(const Moment& moment,
                                                                   const std::string& from,
                                                                   const std::string& to,
                                                                   uint64_t max_skips,
                                                                   const Visitor& visit) const;

  // Of the files, what [from, to) takes, about.
  [[nodiscard]] uint64_t BytesIn(const std::string& from, const std::string& to) const;

  // What a byte of keys and values takes in the files, on average; 1 while there are none.
  [[nodiscard]] double BytesOnDisk() const;

  // Merges the files that hold [from, to), level by level, so that nothing that is deleted or
  // overwritten is left of it. Takes as long as writing that much. RESOURCE_EXHAUSTED, CANCELLED:
  // there is no room for that, or no time, and part of it may be done. Any other error but damage
  // is fatal.
  [[nodiscard]] Status Merge(const std::string& from, const std::string& to);

  // Merges take so many bytes of the disk at most, of all that is free now. One for which that is
  // not enough is put off: without room for what it writes the database would fail.
  void SetRoomToMerge(uint64_t bytes);

  // The number of the latest write.
  [[nodiscard]] uint64_t sequence() const;

  // Whether a Moment from before that write exists. A merge keeps all that it can see.
  [[nodiscard]] bool HasMomentBefore(uint64_t write) const;

  // Ends every Merge(), and lets none begin any more.
  void StopMerging();

  [[nodiscard]] uint64_t disk_bytes() const;
  [[nodiscard]] uint64_t passing_bytes() const;  // Of files that are replaced, or not yet in use.
  [[nodiscard]] uint64_t flushed_bytes() const;  // As figures() has them.
  [[nodiscard]] RocksFigures figures() const;

 private:
  Database(std::string path, std::shared_ptr<Errors> errors,
           std::shared_ptr<const EventCounters> event_counters,
           std::shared_ptr<rocksdb::SstFileManager> files, std::unique_ptr<rocksdb::DB> db);

  [[nodiscard]] StatusOr<std::optional<std::string>> VisitWith(rocksdb::ReadOptions options,
                                                               const std::string& from,
                                                               const std::string& to,
                                                               const Visitor& visit) const;
  [[nodiscard]] StatusOr<std::optional<Record>> FirstWith(rocksdb::ReadOptions options,
                                                          const std::string& from,
                                                          const std::string& to) const;
  [[nodiscard]] Status Fatal(const rocksdb::Status& status, std::string_view doing) const;
  [[nodiscard]] Status ReadError(const rocksdb::Status& status) const;

  const std::string path_;
  const std::shared_ptr<Errors> errors_;
  const std::shared_ptr<const EventCounters> event_counters_;
  const std::shared_ptr<rocksdb::SstFileManager> files_;
  const std::unique_ptr<rocksdb::DB> db_;
  mutable FirstBlocks first_blocks_;
};

}  // namespace kvd::storage

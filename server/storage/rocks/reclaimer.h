// Frees the disk space of deleted and overwritten data. RocksDB drops such data only in
// compactions, which new files trigger. After a large deletion there may be no new files.
//
// After each flush, the garbage of every partition is estimated as its size in the files minus its
// live size (AppliedRecord). This is skipped if so much was written that RocksDB will compact soon
// anyway. Only partitions that are more than a quarter garbage count, so freeing a byte rewrites at
// most three others. While they hold more than a few MiB of garbage in all, the worst one is
// compacted. Data that is mistaken for garbage is rewritten only once. The key index is compacted
// when a quarter of its entries have been deleted.
//
// A compaction cannot drop what a snapshot still sees. It therefore waits for the snapshots that
// were open when the garbage was found, but not for later ones, which may overlap without end.
//
// Owns: a thread, because a compaction takes as long as writing the data. Threading: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/rocks/database.h"
#include "server/storage/store.h"

namespace kvd::storage {

class Reclaimer {
 public:
  // `db` must outlive this object. If at least `busy_bytes` are put between two flushes, RocksDB is
  // expected to compact soon by itself.
  Reclaimer(Database& db, uint64_t busy_bytes);

  // Cancels a compaction in progress.
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;

  // If at least kMassExpiry keys expire between two flushes, the expiry may go on for minutes. The
  // search for garbage then waits until it is over, but for at most kMaxPostponed flushes.
  static constexpr uint64_t kMassExpiry = 50'000;  // Entries removed from expiry indexes.
  static constexpr int kMaxPostponed = 10;

  // Ingested files lie in the last level, which RocksDB's own compactions do not reach. A busy
  // store with such files therefore compacts its worst partition once in so many flushes.
  static constexpr int kBusyFlushesPerMerge = 16;

  // Call for each written batch. `put_bytes` is the size of its keys and values. `removed_due` is
  // the number of entries that it removes from expiry indexes.
  void OnWritten(uint64_t put_bytes, uint64_t removed_due) {
    put_bytes_ += put_bytes;
    removed_due_ += removed_due;
  }

  void OnEntriesDeleted(uint64_t entries) { deleted_entries_ += entries; }

  // Call after every flush. May start a search for garbage.
  void OnFlushed() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // The key range from the start of one partition to the start of the next. It includes leftovers
  // of dropped partitions in between.
  struct Stretch {
    PartitionId partition;
    std::string from;
    std::string to;
    std::optional<AppliedRecord> applied = {};
    uint64_t bytes = 0;    // The size of the range in files.
    uint64_t garbage = 0;  // The estimated part of `bytes` that is garbage.
  };

  // Garbage that is worth a compaction. No snapshot that was taken at `sequence` or later sees it.
  struct Found {
    uint64_t sequence = 0;
    uint64_t amount = 0;  // Bytes of a partition, or deleted entries of the key index.
  };

  // The garbage that was found in a partition, and the partition's sizes at the latest search.
  struct Pending {
    Found found;
    uint64_t garbage = 0;  // This includes garbage that is newer than `found`.
    uint64_t live_bytes = 0;
  };

  void Run() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Status Reclaim(bool is_busy);
  [[nodiscard]] Status ReclaimIndex();
  [[nodiscard]] double BytesOnDisk() const;
  [[nodiscard]] StatusOr<std::vector<Stretch>> Stretches() const;
  [[nodiscard]] StatusOr<std::vector<Stretch>> WorthCompacting();
  void UpdatePending(const Stretch& stretch, double bytes_on_disk);
  [[nodiscard]] StatusOr<uint64_t> GarbageIn(const Stretch& stretch, double bytes_on_disk) const;

  Database& db_;
  const uint64_t busy_bytes_;

  // For each partition, the bytes that still looked like garbage after its last compaction. They
  // are subtracted from later estimates. Used only by `thread_`.
  std::map<PartitionId, uint64_t> stays_;

  // These last until Reclaim() succeeds, and are used only by `thread_`.
  std::map<PartitionId, Pending> pending_;
  std::optional<Found> pending_in_index_;
  bool has_waited_ = false;  // A compaction had to wait for a snapshot.

  std::atomic<uint64_t> deleted_entries_ = 0;  // Of the key index, since it was last compacted.
  std::atomic<uint64_t> removed_due_ = 0;      // Expiry index removals since the last flush.
  std::atomic<uint64_t> put_bytes_ = 0;        // Key and value bytes put since the last flush.

  absl::Mutex mu_;
  uint64_t flushed_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // db_.flushed_bytes() at the last OnFlushed().
  bool changed_ ABSL_GUARDED_BY(mu_) = true;         // Data was flushed since the last search.
  int postponed_ ABSL_GUARDED_BY(mu_) = 0;
  int busy_flushes_ ABSL_GUARDED_BY(mu_) = 0;
  bool asked_while_busy_ ABSL_GUARDED_BY(mu_) = false;
  bool asked_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;

  std::thread thread_;  // Declared last, because the thread uses the other members.
};

}  // namespace kvd::storage

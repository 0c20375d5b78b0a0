// Frees the disk space of deleted and overwritten data. RocksDB drops such data only when it merges
// the files that hold it, which it does after a number of new files. After a large deletion there
// are no new files.
//
// After each flush the garbage of every partition is estimated: the bytes of its files less those
// of the keys that its applied record counts. This is skipped if so much was written that RocksDB
// will merge soon by itself. If more than a quarter is garbage, and more than a few MiB in all, the
// partition with the most garbage is merged, and all are looked at again. Freeing a byte thus costs
// the rewriting of at most three others, and data that turns out to be no garbage is rewritten
// once. Merges wait for snapshots that still see the garbage, such as those of a backup.
//
// Owns: a thread, because merging takes as long as writing the data does. Threading: thread-safe.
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
  // `db`, a store's, must outlive this. `busy_bytes`: whoever puts as much between two flushes
  // makes RocksDB merge soon.
  Reclaimer(Database& db, uint64_t busy_bytes);

  // Gives up what is underway.
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;

  // A mass expiry takes minutes. Its garbage is merged once at the end instead of after each flush,
  // unless it lasts for more flushes than this.
  static constexpr uint64_t kMassExpiry = 50'000;  // Removals between two flushes.
  static constexpr int kMaxPostponed = 10;

  // So many bytes of keys and values were put, and entries removed from expiry indexes.
  void OnWritten(uint64_t put_bytes, uint64_t removed_due) {
    put_bytes_ += put_bytes;
    removed_due_ += removed_due;
  }

  // Everything written so far is in files.
  void OnFlushed() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  // The keys from a partition's first one to the next partition's: what is between them belonged to
  // partitions that are gone.
  struct Stretch {
    PartitionId partition;
    std::string from;
    std::string to;
    std::optional<AppliedRecord> applied = {};
    uint64_t bytes = 0;    // Of files.
    uint64_t garbage = 0;  // Thereof, about.
  };

  void Run() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Status Reclaim();
  [[nodiscard]] StatusOr<std::vector<Stretch>> Stretches() const;
  [[nodiscard]] StatusOr<std::optional<Stretch>> WorstStretch();
  [[nodiscard]] StatusOr<uint64_t> GarbageIn(const Stretch& stretch, double bytes_on_disk) const;

  Database& db_;
  const uint64_t busy_bytes_;

  // The thread's alone: what was taken for garbage and is still there after a merge.
  std::map<PartitionId, uint64_t> stays_;

  std::atomic<uint64_t> flushed_sequence_ = 0;
  std::atomic<uint64_t> removed_due_ = 0;  // Since the last flush.
  std::atomic<uint64_t> put_bytes_ = 0;    // Likewise.

  absl::Mutex mu_;
  uint64_t flushed_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // When it was looked at last.
  bool changed_ ABSL_GUARDED_BY(mu_) = true;         // Since all garbage was gone.
  int postponed_ ABSL_GUARDED_BY(mu_) = 0;
  bool asked_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;

  std::thread thread_;  // The last member: it uses the others.
};

}  // namespace kvd::storage

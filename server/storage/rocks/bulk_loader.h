// Writes the values and parts of large bulk loads into SST files, and ingests those. They thus skip
// the memtable, the flush and the compactions. Private to rocks/.
//
// The start of each load goes to the memtable as usual. So a small partition gets no file, and a
// generation with entries in the key index is never empty, which would spare it the purge. All
// other records go there too, because they do not arrive in the database's order.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/status.h"
#include "server/storage/rocks/database.h"
#include "server/storage/rocks/external_file.h"
#include "server/storage/store.h"

namespace kvd::storage {

class BulkLoader {
 public:
  // Each takes a few MiB of memory. Further loads go to the memtable.
  static constexpr size_t kMaxOpenFiles = 16;

  // `db` must outlive this object. Files are ingested when they reach `file_bytes`.
  BulkLoader(Database& db, uint64_t file_bytes);

  // Whether the batch is marked as bulk, and only fills generations.
  [[nodiscard]] static bool Accepts(const StoreBatch& batch);

  // Takes puts from the changes of an accepted batch. The caller writes the rest, which it returns.
  [[nodiscard]] StatusOr<std::vector<const StoreBatch::Change*>> Load(
      std::span<const StoreBatch::Change* const> changes) ABSL_LOCKS_EXCLUDED(mu_);

  // Call before any other batch is written. Ends the loads of its partitions: their values become
  // visible, unless the batch drops them.
  [[nodiscard]] Status FinishBefore(const StoreBatch& batch) ABSL_LOCKS_EXCLUDED(mu_);

  // Makes the values that were taken for a generation visible.
  [[nodiscard]] Status Publish(PartitionId partition, Generation generation)
      ABSL_LOCKS_EXCLUDED(mu_);

  // No file is begun while the disk lacks space. Sizing::TakesUpTo() relies on that.
  void SetHasSpace(bool has_space) { has_space_ = has_space; }

 private:
  using Table = std::pair<PartitionId, Generation>;  // A generation, or its table of parts.
  struct Progress {
    uint64_t bytes = 0;
    std::string highest_key;
    std::unique_ptr<ExternalFile> file;
  };

  [[nodiscard]] StatusOr<bool> Take(const StoreBatch::Put& put) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool BeginFile(Progress& load) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] Status EndFile(Progress& load, bool is_dropped = false)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Database& db_;
  const uint64_t file_bytes_;
  const uint64_t min_bytes_;  // Of a load before its first file, and of an ingested file.
  std::atomic<bool> has_space_ = true;

  absl::Mutex mu_;
  std::map<Table, Progress> loads_ ABSL_GUARDED_BY(mu_);
  size_t open_files_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace kvd::storage

// Merges level 0 early while much is read from the files, and after a burst of writes. Private to
// rocks/.
//
// Files pile up in level 0 to save compactions. A page has to seek in each, and a get asks the
// filter of each. From about kManySeeks between two flushes on, that costs more than it saves.
// And the files of a burst would stay until some small flush sets off their merge, at any time.
//
// Gain on two cores, for pipelined gets beyond the cache: about 1.05 times the rate in a run that
// includes the merge, and roughly 1.3 in its second half, with 4 files instead of 12. Short scans
// of a million keys gain less than a tenth.
//
// Threading: thread-safe. A change waits for the disk, so readers leave it to another thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <future>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/storage/rocks/database.h"
#include "server/storage/sizing.h"

namespace kvd::storage {

class MergeTrigger {
 public:
  static constexpr uint64_t kManySeeks = 10'000;
  static constexpr uint64_t kGetsPerSeek = 4;  // They cost about the same.
  static constexpr int kFewFiles = 4;

  // `db` must outlive this object, and was opened with `sizing`.
  MergeTrigger(Database& db, const Sizing& sizing)
      : db_(db), sizing_(sizing), files_(sizing.merge_after) {}

  void OnSeek() {
    if (++seeks_ % kManySeeks != 0) return;
    const absl::MutexLock lock(&setting_mu_);
    setting_ = std::async(std::launch::async, [this] { Set(kFewFiles); });
  }
  void OnGet() {
    if (++gets_ % kGetsPerSeek == 0) OnSeek();
  }
  void OnFlushed() {
    const uint64_t flushed = db_.flushed_bytes();
    const bool is_quiet =
        flushed - flushed_bytes_.exchange(flushed) < sizing_.write_buffer_bytes / 8;
    const bool has_few_seeks = seeks_.exchange(0) < kManySeeks / 2;
    if (is_quiet && IsWorthMerging()) return Set(kFewFiles);
    if (has_few_seeks) Set(sizing_.merge_after);
  }

  // Snapshots cause many small flushes, which are not worth rewriting level 1.
  void OnSnapshotFlushed() {
    flushed_bytes_ = db_.flushed_bytes();
    seeks_ = 0;
    Set(sizing_.merge_after);
  }

  // The trigger stays as it is while the disk lacks space, because RocksDB writes it down.
  void SetHasSpace(bool has_space) { has_space_ = has_space; }

 private:
  // A merge rewrites level 1. This one writes at most three bytes for each byte of level 0.
  [[nodiscard]] bool IsWorthMerging() const {
    return db_.level_bytes(0) >= std::max(db_.level_bytes(1) / 2, 2 * sizing_.write_buffer_bytes);
  }

  void Set(int files) ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::MutexLock lock(&mu_);
    if (files == files_ || !has_space_) return;
    db_.SetMergeTrigger(files);
    files_ = files;
  }

  Database& db_;
  const Sizing sizing_;
  std::atomic<uint64_t> flushed_bytes_ = 0;  // Until the last flush.
  std::atomic<uint64_t> seeks_ = 0;          // Since the last flush.
  std::atomic<uint64_t> gets_ = 0;
  std::atomic<bool> has_space_ = true;
  absl::Mutex mu_;
  int files_ ABSL_GUARDED_BY(mu_);
  absl::Mutex setting_mu_;
  std::future<void> setting_ ABSL_GUARDED_BY(setting_mu_);  // Its destructor waits.
};

}  // namespace kvd::storage

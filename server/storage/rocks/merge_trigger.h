// Merges level 0 early while many pages are scanned. Private to rocks/.
//
// Files pile up in level 0 to save compactions. A get passes them by their filters, but a page has
// to seek in each. From about kManySeeks between two flushes on, that costs more than it saves.
//
// Threading: thread-safe. A call that changes the trigger waits for the disk.
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/storage/rocks/database.h"

namespace kvd::storage {

class MergeTrigger {
 public:
  static constexpr uint64_t kManySeeks = 10'000;
  static constexpr int kFewFiles = 4;

  // `db` must outlive this object, and was opened to merge at `usual_files`.
  MergeTrigger(Database& db, int usual_files)
      : db_(db), usual_files_(usual_files), files_(usual_files) {}

  void OnSeek() {
    if (++seeks_ % kManySeeks == 0) Set(kFewFiles);
  }
  void OnFlushed() {
    if (seeks_.exchange(0) < kManySeeks / 2) Set(usual_files_);
  }

  // The trigger stays as it is while the disk lacks space, because RocksDB writes it down.
  void SetHasSpace(bool has_space) { has_space_ = has_space; }

 private:
  void Set(int files) ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::MutexLock lock(&mu_);
    if (files == files_ || !has_space_) return;
    db_.SetMergeTrigger(files);
    files_ = files;
  }

  Database& db_;
  const int usual_files_;
  std::atomic<uint64_t> seeks_ = 0;  // Since the last flush.
  std::atomic<bool> has_space_ = true;
  absl::Mutex mu_;
  int files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::storage

// Sums the sizes of the ingested files that RocksDB's SstFileManager does not count. It learns of
// them only when the database is opened again. Private to rocks/.
//
// Threading: thread-safe.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/sst_file_manager.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace kvd::storage {

class IngestedFiles final : public rocksdb::EventListener {
 public:
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& file) override {
    const std::string& path = file.internal_file_path;
    if (db->GetDBOptions().sst_file_manager->GetTrackedFiles().contains(path)) return;
    const absl::MutexLock lock(&mu_);
    uint64_t size = 0;
    if (!db->GetEnv()->GetFileSize(path, &size).ok()) return;  // It is compacted already.
    sizes_[NameIn(path)] = size;
    bytes_ += size;
  }

  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& file) override {
    const absl::MutexLock lock(&mu_);
    if (const auto gone = sizes_.extract(NameIn(file.file_path))) bytes_ -= gone.mapped();
  }

  [[nodiscard]] uint64_t bytes() const { return bytes_; }

 private:
  static std::string NameIn(const std::string& path) { return path.substr(path.rfind('/') + 1); }

  absl::Mutex mu_;
  std::map<std::string, uint64_t> sizes_ ABSL_GUARDED_BY(mu_);
  std::atomic<uint64_t> bytes_ = 0;
};

}  // namespace kvd::storage

// RocksDB 7.8 drops the error when an iterator steps into a file whose first block cannot be read,
// and goes on without the rest of that level (rocksdb#11782). Keys are then missing, or show old
// values. A seek to the first key of the file reports the error, unless the disk error was
// transient. Private to rocks/.
//
// Threading: thread-safe.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace kvd::storage {

class FirstBlocks {
 public:
  // Reads the first block of each file that begins in [from, through]. `used` is the iterator that
  // has just traversed this range.
  [[nodiscard]] rocksdb::Status Check(rocksdb::DB& db, rocksdb::Iterator& used,
                                      std::string_view from, std::string_view through)
      ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Files {
    uint64_t version = 0;                 // `first_keys` is at least as new as this super-version.
    std::vector<std::string> first_keys;  // The first key of each SST file beyond level 0, sorted.
  };

  [[nodiscard]] std::shared_ptr<const Files> FilesOf(rocksdb::DB& db, uint64_t version)
      ABSL_LOCKS_EXCLUDED(mu_);

  absl::Mutex mu_;
  std::shared_ptr<const Files> latest_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::storage

// Works around a bug of RocksDB 7.8 (rocksdb#11782). When an iterator steps into a file whose first
// block cannot be read, it drops the error and skips the rest of that level. Keys are then missing,
// or show old values. So after an iteration, FirstBlocks seeks to the first key of each file in the
// range. That reports the error, unless the disk error was transient. For an iterator in reverse,
// a file begins with its highest key. Private to rocks/.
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
#include "common/key_range.h"

namespace kvd::storage {

class FirstBlocks {
 public:
  // Reads the first block of each file that begins in [from, through]. `used` is the iterator that
  // has just traversed this range in `direction`.
  [[nodiscard]] rocksdb::Status Check(rocksdb::DB& db, rocksdb::Iterator& used,
                                      std::string_view from, std::string_view through,
                                      Direction direction) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Files {
    // A RocksDB super-version number. The files were listed at that version or later.
    uint64_t version = 0;
    // Of each SST file beyond level 0, sorted.
    std::vector<std::string> lowest_keys = {};
    std::vector<std::string> highest_keys = {};
  };

  [[nodiscard]] std::shared_ptr<const Files> FilesOf(rocksdb::DB& db, uint64_t version)
      ABSL_LOCKS_EXCLUDED(mu_);

  absl::Mutex mu_;
  std::shared_ptr<const Files> latest_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::storage

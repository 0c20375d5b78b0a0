// Works around a bug of RocksDB 7.8 (rocksdb#11786). An iterator that skips keys under a range
// deletion may forget that a block could not be read, and go on without the rest of that file. So
// a range is read once more with range deletions ignored, if its iterator may have met any. Private
// to rocks/.
//
// Threading: confined to the thread of the iterator.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>

#include <cstdint>
#include <string>

#include "common/key_range.h"

namespace kvd::storage {

class RangeDeletionGuard {
 public:
  // Create the iterator from `options` afterwards. It must not outlive this object.
  explicit RangeDeletionGuard(rocksdb::ReadOptions& options);
  RangeDeletionGuard(const RangeDeletionGuard&) = delete;
  RangeDeletionGuard& operator=(const RangeDeletionGuard&) = delete;

  // Returns the error that the iterator has dropped in [from, through], if any. `direction` is the
  // iterator's, because it decides which blocks beside the range are read.
  [[nodiscard]] rocksdb::Status Check(rocksdb::DB& db, const std::string& from,
                                      const std::string& through, Direction direction) const;

 private:
  [[nodiscard]] static uint64_t Reseeks() {
    return rocksdb::get_perf_context()->internal_range_del_reseek_count;
  }

  const uint64_t reseeks_ = Reseeks();  // Range deletions that are not flushed show only here.
  bool is_in_a_file_ = false;
};

}  // namespace kvd::storage

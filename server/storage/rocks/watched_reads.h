// Watches RocksDB's reads of its table files. Private to rocks/.
//
// It times them, to tell a disk that readers wait for from the kernel's cache.
//
// It also reports a bad sector (see IsMediaError()) as corruption, so that it costs one replica and
// not the process. The sector is not tried again. A second try may take half a minute, and its
// success would hide an error that an iterator has dropped (first_blocks.h).
//
// Threading: thread-safe.
#pragma once

#include <rocksdb/file_system.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "common/clock.h"

namespace kvd::storage {

class WatchedReads final : public rocksdb::FileSystemWrapper {
 public:
  // While one exists, the reads of its thread fail. RocksDB 7.8 reads the partitions of an index
  // from disk even for a lookup in the block cache alone.
  class Ban {
   public:
    Ban();
    ~Ban();
    Ban(const Ban&) = delete;
    Ban& operator=(const Ban&) = delete;

    bool was_hit = false;
  };

  using FileSystemWrapper::FileSystemWrapper;

  [[nodiscard]] const char* Name() const override { return "kvd.WatchedReads"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;

  // Whether several of the latest reads have waited for the disk, within the last seconds.
  [[nodiscard]] bool is_slow() const;

 private:
  class File;
  using Time = std::chrono::steady_clock::time_point;

  void OnRead(size_t bytes, Time begun);

  // Rises with each slow read, and falls with each quick one. A lost update does no harm.
  std::atomic<int64_t> score_ = 0;
  std::atomic<Time> last_slow_read_ = Time();
};

}  // namespace kvd::storage

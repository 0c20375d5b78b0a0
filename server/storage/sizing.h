// How large the data's files are on a disk of this size, and how much of that disk has to stay
// free. Merging files needs as much space again as they have. A small disk therefore gets small
// files, or it could be neither filled nor emptied again.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>

namespace kvd::storage {

// As they are on a large disk.
struct Sizing {
  // What is written before it goes to a new file.
  uint64_t write_buffer_bytes = uint64_t{32} << 20U;

  // New files are merged into the first level after so many; writes are slowed down after so many,
  // and wait after so many.
  int merge_after = 12;
  int slow_after = 36;
  int stop_after = 48;

  uint64_t level_bytes = uint64_t{256} << 20U;  // Of the first level.
  uint64_t file_bytes = uint64_t{64} << 20U;    // Of one merged file.

  uint64_t kept_log_bytes = uint64_t{2} << 30U;  // At most, for replicas that catch up.

  // What is written of memory and log when nothing is put any more, and after a crash.
  [[nodiscard]] uint64_t flush_bytes() const;

  // What a node needs free to go on working: that, and the merge that takes the most.
  [[nodiscard]] uint64_t needed_bytes() const;

  // How large a partition may be that takes the place of one here, where less than that is free:
  // `partition_bytes` is what one holds here on average.
  [[nodiscard]] uint64_t TakesUpTo(uint64_t partition_bytes, uint64_t free_bytes) const;
};

// `write_buffer_bytes`: as configured, which is less on a small disk.
[[nodiscard]] Sizing SizeFor(uint64_t disk_bytes, uint64_t write_buffer_bytes,
                             uint64_t max_value_bytes);

}  // namespace kvd::storage

// Derives the sizes of RocksDB's files from the size of the disk, and how much space must stay
// free. A compaction needs as much extra space as its input files. A small disk therefore gets
// small files; otherwise it could be neither filled nor emptied again.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>

namespace kvd::storage {

// Size settings for RocksDB and the Raft log. The defaults are for a large disk.
struct Sizing {
  // What is collected in memory between two flushes.
  uint64_t write_buffer_bytes = uint64_t{32} << 20U;

  // A memtable also holds the entries of the key index. Without room for them, a flush of new keys
  // leaves two files, which slows reads and doubles the compactions.
  bool has_room_for_index = true;

  // Thresholds for the number of level-0 files. At `merge_after` a compaction starts, and at
  // `slow_after` writes slow down. needed_bytes() leaves room for `stop_after` write buffers.
  int merge_after = 12;
  int slow_after = 30;
  int stop_after = 48;

  uint64_t level_bytes = uint64_t{256} << 20U;  // The size of level 1.
  uint64_t file_bytes = uint64_t{64} << 20U;    // The size of a file written by a compaction.

  [[nodiscard]] uint64_t memtable_bytes() const;

  // The disk space that flushes and the Raft log still need after a node has begun to refuse puts
  // for lack of space, or when it restarts after a crash.
  [[nodiscard]] uint64_t flush_bytes() const;

  // The free space that a node needs to keep working: flush_bytes() plus the largest compaction.
  [[nodiscard]] uint64_t needed_bytes() const;

  // The size of the largest partition whose snapshot a node still accepts when it has less than
  // needed_bytes() free. `partition_bytes` is the average size of this node's partitions, and
  // `unmerged_bytes` is the input of the next compaction.
  [[nodiscard]] uint64_t TakesUpTo(uint64_t partition_bytes, uint64_t free_bytes,
                                   uint64_t unmerged_bytes) const;
};

// Computes the Sizing for a disk. The configured `write_buffer_bytes` is reduced on a small disk.
[[nodiscard]] Sizing SizeFor(uint64_t disk_bytes, uint64_t write_buffer_bytes,
                             uint64_t max_value_bytes);

}  // namespace kvd::storage

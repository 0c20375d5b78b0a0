#include "server/storage/sizing.h"

#include <algorithm>

namespace kvd::storage {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20U;
constexpr uint64_t kSmallDisk = uint64_t{64} << 30U;

// Space for log segments that are prepared in advance.
constexpr uint64_t kLogAhead = 16 * kMiB;

}  // namespace

uint64_t Sizing::memtable_bytes() const {
  return has_room_for_index ? write_buffer_bytes / 2 * 3 : write_buffer_bytes;
}

uint64_t Sizing::flush_bytes() const {
  return 2 * memtable_bytes() + write_buffer_bytes + kLogAhead;
}

uint64_t Sizing::needed_bytes() const {
  return flush_bytes() + static_cast<uint64_t>(stop_after) * write_buffer_bytes + 2 * level_bytes;
}

// A snapshot larger than the data it replaces would fill the disk, so `partition_bytes` caps the
// result. The old data stays until a compaction, so the result also shrinks with the free space.
//
// Each received byte takes free space and also enlarges the next compaction. If that compaction no
// longer fits, no space is ever freed again. The margin covers what arrives until the next
// measurement.
uint64_t Sizing::TakesUpTo(uint64_t partition_bytes, uint64_t free_bytes,
                           uint64_t unmerged_bytes) const {
  const uint64_t to_merge = needed_bytes() - flush_bytes();
  const uint64_t left = std::min(free_bytes - std::min(free_bytes, flush_bytes()), to_merge);
  const uint64_t spare = left - std::min(left, unmerged_bytes + to_merge / 8);
  const double share = static_cast<double>(left) / static_cast<double>(to_merge);
  return std::min(static_cast<uint64_t>(static_cast<double>(partition_bytes) * share), spare / 2);
}

Sizing SizeFor(uint64_t disk_bytes, uint64_t write_buffer_bytes, uint64_t max_value_bytes) {
  Sizing sizing;
  const uint64_t largest_buffer = std::max(2 * max_value_bytes, disk_bytes / 512);
  sizing.write_buffer_bytes = std::min(write_buffer_bytes, largest_buffer);
  if (disk_bytes >= kSmallDisk) return sizing;
  sizing.has_room_for_index = false;
  sizing.merge_after = 8;
  sizing.slow_after = 16;
  sizing.stop_after = 24;
  sizing.level_bytes = std::clamp(disk_bytes / 64, 16 * kMiB, sizing.level_bytes);
  sizing.file_bytes = sizing.level_bytes / 4;
  return sizing;
}

}  // namespace kvd::storage

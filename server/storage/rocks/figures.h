// Statistics of a RocksDB database: memory use, background work, and bytes read and written.
//
// Pure values.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace kvd::storage {

// Gauges are current values. Counters start when the database is opened.
struct RocksFigures {
  uint64_t block_cache_bytes = 0;
  uint64_t memtable_bytes = 0;  // Includes memtables that are being flushed.
  uint64_t pending_compaction_bytes = 0;
  uint64_t running_compactions = 0;
  uint64_t running_flushes = 0;
  uint64_t unindexed_partitions = 0;  // Those that the key index does not cover yet.

  uint64_t scrubbed_bytes = 0;       // Of the files whose checksums were verified.
  uint64_t scrub_backlog_bytes = 0;  // Of those that are due.

  uint64_t block_cache_hits = 0;
  uint64_t block_cache_misses = 0;

  uint64_t flushed_bytes = 0;  // Approximate: excludes file footers.
  uint64_t compaction_read_bytes = 0;
  uint64_t compaction_written_bytes = 0;

  // How often RocksDB began to slow down or stop writes, and how long writes waited in total.
  uint64_t stalls = 0;
  Duration stalled{};
};

}  // namespace kvd::storage

// What a shard takes of the amounts that are limited for its node as a whole. The driver tells each
// shard the sum of the others (runtime/usage_ledger.h), so one busy shard can use all that they
// leave.
//
// Pure. Threading: a value.
#pragma once

#include <array>
#include <cstdint>

namespace kvd::node {

struct ShardUsage {
  using Amount = uint64_t ShardUsage::*;

  uint64_t request_bytes = 0;         // Of the requests in flight.
  uint64_t recorded_event_bytes = 0;  // Of all changes ever recorded for watchers. It only grows.
  uint64_t unapplied_bytes = 0;       // Of the committed entries that wait for the applier.
  uint64_t retained_log_bytes = 0;    // Of the entries that only other members need.
  uint64_t catch_up_bytes = 0;        // Of old entries in flight, to the peer that has most.
  uint64_t scan_bytes = 0;            // Of the pages that are being gathered, at most.
  uint64_t scan_entries = 0;          // Of the same pages.
  uint64_t displaced_snapshots = 0;   // How many were dropped for lack of memory. It only grows.
};

inline constexpr std::array kAmounts = {
    &ShardUsage::request_bytes,   &ShardUsage::recorded_event_bytes,
    &ShardUsage::unapplied_bytes, &ShardUsage::retained_log_bytes,
    &ShardUsage::catch_up_bytes,  &ShardUsage::scan_bytes,
    &ShardUsage::scan_entries,    &ShardUsage::displaced_snapshots};
static_assert(sizeof(ShardUsage) == kAmounts.size() * sizeof(uint64_t), "list every amount");

}  // namespace kvd::node

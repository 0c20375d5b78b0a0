// Estimates the storage.block_cache that this node needs, for kvctl doctor.
//
// Threading: Note() on one thread, needs() on any.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "common/clock.h"
#include "server/rpc/services/cache_needs.h"

namespace kvd::daemon {

class CacheAdvisor {
 public:
  struct Sample {
    Instant at;
    uint64_t data_bytes = 0;
    uint64_t hits = 0;  // These two count the reads of values since the start.
    uint64_t misses = 0;
  };

  explicit CacheAdvisor(uint64_t size_bytes) : size_bytes_(size_bytes) {}

  // `for_filters` returns the size that the filters need. Its cost grows with the number of files,
  // so it is called only when the size of the data has changed by a sixteenth.
  void Note(const Sample& sample, absl::FunctionRef<uint64_t()> for_filters);

  [[nodiscard]] rpc::CacheNeeds needs() const { return {size_bytes_, for_filters_, for_reads_}; }

 private:
  void JudgeReads(const Sample& sample);

  const uint64_t size_bytes_;
  std::atomic<uint64_t> for_filters_ = 0;
  std::atomic<uint64_t> for_reads_ = 0;
  uint64_t data_bytes_ = 0;  // When `for_filters_` was set.
  std::optional<Sample> window_start_;
};

}  // namespace kvd::daemon

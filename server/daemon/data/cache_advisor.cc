#include "server/daemon/data/cache_advisor.h"

#include <algorithm>
#include <chrono>

namespace kvd::daemon {

void CacheAdvisor::Note(const Sample& sample, absl::FunctionRef<uint64_t()> for_filters) {
  const uint64_t change =
      std::max(sample.data_bytes, data_bytes_) - std::min(sample.data_bytes, data_bytes_);
  if (change > data_bytes_ / 16) {
    for_filters_ = for_filters();
    data_bytes_ = sample.data_bytes;
  }
  JudgeReads(sample);
}

void CacheAdvisor::JudgeReads(const Sample& sample) {
  constexpr Duration kWindow = std::chrono::seconds(10);
  constexpr uint64_t kManyMisses = 1000;
  constexpr uint64_t kDataPerCacheByte = 10;  // The rule of capacity.md.
  if (!window_start_) window_start_ = sample;
  if (sample.at - window_start_->at < kWindow) return;
  const uint64_t hits = sample.hits - window_start_->hits;
  const uint64_t misses = sample.misses - window_start_->misses;
  for_reads_ = misses >= kManyMisses && misses > hits ? sample.data_bytes / kDataPerCacheByte : 0;
  window_start_ = sample;
}

}  // namespace kvd::daemon

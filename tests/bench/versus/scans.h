// kvd's scans beside etcd's Range and Redis' SCAN, and the memory of the servers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

inline constexpr uint32_t kScanLength = 100;
inline constexpr uint32_t kMinScannedKeys = 10'000;

// Loads `keys` keys into each store, prints the figures, and adds them to the findings.
// REQUIRES: keys >= kMinScannedKeys.
void CompareScans(const Plan& plan, uint64_t keys, Findings& findings);

struct PagesOptions {
  // A page is read in another way above 48 or 768 entries, with 16 or 256 partitions.
  std::vector<uint32_t> sizes = {1, 10, 48, 64, 100, 300, 768, 769, 1000, 3000, 10'000};
  std::string cache;     // storage.block_cache; empty: the default.
  std::string previous;  // Another kvd to compare with; empty: none.
};

// Likewise for the cost of a page over its size, in kvd alone.
void MeasurePages(const Plan& plan, uint64_t keys, const PagesOptions& options, Findings& findings);

}  // namespace kvd::bench

// kvd's scans beside etcd's Range and Redis' SCAN, and the memory of the servers.
#pragma once

#include <cstdint>

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

inline constexpr uint32_t kScanLength = 100;

// Loads `keys` keys into each store, prints the figures, and adds them to the findings.
// REQUIRES: keys >= kScanLength.
void CompareScans(const Plan& plan, uint64_t keys, Findings& findings);

}  // namespace kvd::bench

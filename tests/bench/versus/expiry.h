// What expiry costs, and whether expired or deleted keys disturb the gets of other keys. Each
// function prints its figures, and adds them to the findings.
#pragma once

#include <cstdint>

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// Puts over `keys` keys without a TTL, beside puts with one.
void CompareTtl(const Plan& plan, uint64_t keys, Findings& findings);

// Gets before `keys` other keys end within one second, until all replicas have deleted them, and
// afterwards.
void MeasureMassExpiry(const Plan& plan, uint64_t keys, Findings& findings);

// Gets alone and, in alternating windows, while a range of `keys` deleted keys is scanned again and
// again.
void MeasureTombstoneScans(const Plan& plan, uint64_t keys, Findings& findings);

}  // namespace kvd::bench

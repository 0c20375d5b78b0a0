// How fast a backup and a restore are beside those of etcd and Redis, what a further backup costs,
// and how much a backup delays clients.
#pragma once

#include <cstdint>

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// With `keys` values of 1 KB. Prints the figures, and adds them to the findings.
void CompareBackups(const Plan& plan, uint64_t keys, Findings& findings);

}  // namespace kvd::bench

// kvd beside kvd: what it costs to be divided into shards, and to hold more keys.
// One cluster of three nodes under load at a time.
//
// Threading: confined to the program's main thread.
#pragma once

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// Both add to findings.itself and to the ratios, and print as Compare() does.

// "shards_cpu_...": what an operation costs the servers of two shards, by what it costs those of
// one.
void CompareShards(const Plan& plan, Findings& findings);

// "keys_...": throughput with Plan::records keys, by that with a tenth of them.
void CompareKeys(const Plan& plan, Findings& findings);

}  // namespace kvd::bench

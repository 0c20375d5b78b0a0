// How fast kvd and etcd, three nodes each, bring changes to the watchers of a prefix. In these
// figures an operation is an event that has arrived, and its latency counts from the sending of
// its put.
#pragma once

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// One writer and one watcher, then 64 writers and 1, 100 and 1000 watchers. Prints the figures, and
// adds them to the findings.
void CompareDelivery(const Plan& plan, Findings& findings);

}  // namespace kvd::bench

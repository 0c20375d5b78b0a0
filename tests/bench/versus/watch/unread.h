// What 1000 watchers of a prefix cost kvd if they never read.
#pragma once

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// Two clusters get the same puts at the same time, and one of them has the watchers. Prints their
// memory over time. Adds the puts, and the growth of the difference in the second half of the time,
// to the findings.
void MeasureUnreadWatches(const Plan& plan, Findings& findings);

}  // namespace kvd::bench

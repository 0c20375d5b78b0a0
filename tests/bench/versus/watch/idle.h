// What 10,000 watches of distinct keys cost kvd while nobody writes these keys.
#pragma once

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// The nodes' memory per watch beside that per health stream, their idle CPU, and puts of other keys
// beside those on a cluster without watches. Prints the figures, and adds them to the findings.
void MeasureIdleWatches(const Plan& plan, Findings& findings);

}  // namespace kvd::bench

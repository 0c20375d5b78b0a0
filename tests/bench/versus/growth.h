// What more nodes cost: CPU per operation at one fixed total rate, and CPU of idle nodes.
#pragma once

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// Runs one cluster at a time, prints the figures, and adds them to the findings.
void MeasureGrowth(const Plan& plan, Findings& findings);

}  // namespace kvd::bench

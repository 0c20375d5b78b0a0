// Transfers between accounts beside etcd, what a transaction costs beside a put, and how long a cut
// pauses writes.
//
// Threading: confined to the program's main thread.
#pragma once

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

void CompareTransactions(const Plan& plan, Findings& findings);

}  // namespace kvd::bench

// An atomic read of named keys, which must show the state that they had at one moment of its call
// (moments.h).
//
// Threading: one world, one thread.
#pragma once

#include <string>
#include <vector>

#include "tests/simulation/actors/transaction_calls.h"

namespace kvd::simulation {

// REQUIRES: the keys are distinct, and begin with `prefix`.
void ReadNamedKeys(const Surroundings& around, TransactionCalls& calls, const std::string& prefix,
                   const std::vector<std::string>& keys, const TransactionCalls::Then& then);

}  // namespace kvd::simulation

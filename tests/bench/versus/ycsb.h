// YCSB's workloads A to F on three nodes each of kvd, etcd and Redis.
#pragma once

#include <string_view>

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

// Of each store. A caller waits for each answer.
inline constexpr int kYcsbCallers = 64;

// Starts and loads the stores, measures and stops them. Prints each figure once it is there.
[[nodiscard]] Findings CompareYcsb(const Plan& plan, std::string_view workloads);

}  // namespace kvd::bench

// Compares event logs with the calls that they resemble, and a long log with an empty one. It also
// measures what a commit costs when callers share a range. tests/bench/events runs it.
//
// Threading: confined to the program's main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/bench/versus/comparison.h"
#include "tests/bench/versus/findings.h"

namespace kvd::bench {

struct EventLogOptions {
  std::vector<std::string> parts;  // Of EventLogParts().

  // A follower catches up on Plan::records events. The long log has this many before it is used.
  uint64_t long_log = 10'000'000;
};

[[nodiscard]] std::vector<std::string> EventLogParts();

// Each part gets a new cluster of three nodes.
void CompareEventLogs(const Plan& plan, const EventLogOptions& options, Findings& findings);

}  // namespace kvd::bench

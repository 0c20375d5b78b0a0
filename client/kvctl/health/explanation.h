// Says what the problems that CheckHealth() has found mean together, and what to do next.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/kvctl/health/health.h"
#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// What the checks have found, beyond the fields of Health.
struct Symptoms {
  std::vector<std::string> full_disks;
  std::vector<std::string> lagging;  // The nodes that catch up.
  uint64_t unwritable = 0;           // Partitions whose owner's disk is full.
  uint64_t all_halted = 0;           // Partitions whose running replicas are all halted.
  bool makes_copies = false;         // Nodes that are up lack replicas, or data.
  bool has_halted_majority = false;  // In some group most replicas are halted, but not all.
};

// Appends to `health.meaning` and `health.next`.
// REQUIRES: the other fields of `health` are complete.
void ExplainHealth(const Survey& survey, const Symptoms& symptoms, Health& health);

// "n1", "n1 and n2", "n1, n2, n3 and 4 others". REQUIRES: `names` is not empty.
[[nodiscard]] std::string Listed(const std::vector<std::string>& names);

}  // namespace kvd::kvctl

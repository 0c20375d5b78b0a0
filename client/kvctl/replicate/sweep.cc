#include "client/kvctl/replicate/sweep.h"

#include <algorithm>

namespace kvd::kvctl {

SweepStep ComparePages(const SweepPage& source, const SweepPage& target) {
  SweepStep step;
  if (!target.is_last) step.behind = target.keys.back();
  if (!source.is_last && !target.keys.empty() && source.keys.back() < target.keys.back()) {
    step.behind = source.keys.back();
  }
  for (const std::string& key : target.keys) {
    if (step.behind && key > *step.behind) break;
    if (!std::ranges::binary_search(source.keys, key)) step.surplus.push_back(key);
  }
  return step;
}

}  // namespace kvd::kvctl

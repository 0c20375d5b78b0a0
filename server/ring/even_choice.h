// Assigns each item (a partition) to one of its allowed members, so that the members' loads (item
// counts) are even. Used to choose each partition's owner among its replicas, and then the replica
// that takes over if the owner fails.
//
// The result is an optimal semi-matching (Harvey, Ladner, Lovasz, Tamir, WADS 2003): no chain of
// reassignments can bring two loads closer. The largest load is thus the smallest possible, and the
// loads are as even as the options permit.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/ring/member_table.h"

namespace kvd::ring {

struct EvenChoice {
  std::vector<std::vector<MemberIndex>> options;   // For each item, its allowed members (>= 1).
  std::vector<std::optional<MemberIndex>> chosen;  // For each item, its member so far, or nullopt.
  std::vector<uint32_t> load;  // For each member, the load it has from other work.
};

// Returns the member assigned to each item. An item's existing member changes only to improve the
// balance. An unassigned item gets the first of its least loaded allowed members.
[[nodiscard]] std::vector<MemberIndex> ChooseEvenly(EvenChoice problem);

}  // namespace kvd::ring

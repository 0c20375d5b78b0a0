// Assigns each item to one of its allowed members, so that the members' loads are even. Used to
// choose each partition's owner among its replicas, and then the next owners of each owner's
// partitions.
//
// The result is an optimal semi-matching (Harvey, Ladner, Lovasz, Tamir, WADS 2003): no chain of
// reassignments can bring two loads closer. The largest load is thus the smallest possible, and the
// loads are as even as the options permit.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/ring/member_table.h"

namespace kvd::ring {

struct EvenChoice {
  std::vector<std::vector<MemberIndex>> options;   // By item, at least one each.
  std::vector<std::optional<MemberIndex>> chosen;  // By item: the current choice, if any.
  std::vector<uint32_t> load;                      // By member: load besides these items.
};

// Returns one option per item. An existing choice changes only to improve the balance. An item
// without a choice gets the first of its least loaded options.
[[nodiscard]] std::vector<MemberIndex> ChooseEvenly(EvenChoice problem);

}  // namespace kvd::ring

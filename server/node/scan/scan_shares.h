// Divides the work for a page of a scan among nodes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/scan.h"

namespace kvd::node {

// Scales down the limits of a query that is sent to only `some` of `all` partitions. The key limit
// is their expected share plus three standard deviations. The margin is needed because the merged
// page must end where the first partial result was cut off.
[[nodiscard]] ScanQuery ShareOfQuery(ScanQuery query, uint64_t some, uint64_t all);

using ScanReaders = std::map<NodeId, std::vector<Commit>>;

// Deals `commits` to few of `peers` that should have their partitions (greedy set cover), and keeps
// their order. nullopt if some partition is on none of them.
[[nodiscard]] std::optional<ScanReaders> ChooseReaders(const Context& context,
                                                       std::span<const NodeId> peers,
                                                       std::vector<Commit> commits);

}  // namespace kvd::node

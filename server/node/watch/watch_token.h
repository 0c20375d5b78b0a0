// The tokens by which watches resume at any node, and the cursors with which a watch begins.
//
// A token is: format u8 | hash of the watched keys u64 | hash of the cluster's id u64 | partitions
// u32 | key tags u8 | lists of cursors (partition/watch.h) | checksum u32. In format 2, each list
// is followed by its reigns. Clients store tokens, so later releases must read these formats. A
// token is not secret: it gives no rights.
//
// Pure. Threading: no shared state.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/refusal.h"
#include "server/node/core/watch.h"
#include "server/node/watch/lane.h"
#include "server/topology/topology.h"

namespace kvd::node {

// The partitions that can have keys of the watch, ascending.
[[nodiscard]] std::vector<PartitionId> WatchedPartitions(const WatchQuery& query,
                                                         const KeyPlacement& placement);

// The part of a watch's tokens that never changes.
[[nodiscard]] std::string TokenHead(const WatchQuery& query, const topology::Topology& cluster);

// Has format 1, which earlier releases read, unless a cursor has a reign.
[[nodiscard]] std::string MakeToken(std::string_view head, std::span<const Lane* const> lanes);

// Returns one cursor for each partition that can have keys of the watch, in order of partition.
// BAD_REQUEST if the request's token cannot be used. HISTORY_LOST if it is of another cluster, and
// the request is strict.
[[nodiscard]] std::variant<std::vector<WatchCursor>, Refusal> FirstCursors(
    const WatchRequest& request, const topology::Topology& cluster);

}  // namespace kvd::node

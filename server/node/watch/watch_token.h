// The tokens by which watches resume at any node, and the cursors with which a watch begins.
//
// A token is: format u8 | hash of the watched keys u64 | hash of the cluster's id u64 | partitions
// u32 | key tags u8 | lists of cursors (partition/watch.h) | checksum u32. Clients store tokens, so
// later releases must read this format. A token is not secret: it gives no rights.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "common/refusal.h"
#include "server/node/core/watch.h"
#include "server/topology/topology.h"

namespace kvd::node {

// A token is BeginToken(), then the encoded cursors of all lanes, passed through EndToken().
[[nodiscard]] std::string BeginToken(const WatchQuery& query, const topology::Topology& cluster);
[[nodiscard]] std::string EndToken(std::string token);

// Returns one cursor for each partition that can have keys of the watch, in order of partition.
// BAD_REQUEST if the request's token cannot be used.
[[nodiscard]] std::variant<std::vector<WatchCursor>, Refusal> FirstCursors(
    const WatchRequest& request, const topology::Topology& cluster);

}  // namespace kvd::node

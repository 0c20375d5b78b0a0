// What a node answers when it took a request on and cannot serve it. A write of which some try may
// have been applied is never refused: its outcome is unknown.
//
// Pure functions.
#pragma once

#include <string_view>

#include <map>
#include <string>
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/request_table.h"
#include "server/node/requests/routing_table.h"

namespace kvd::node {

// A refusal whose metadata names the partition.
[[nodiscard]] Refusal RefusalOf(Reason reason, PartitionId partition, std::string message,
                                std::map<std::string, std::string> metadata = {});

// The caller does not wait for the answer any more: serving the request would only delay others.
[[nodiscard]] Refusal TooLate(const Context& context);

// A write may be applied or not. `what` happened.
[[nodiscard]] Refusal OutcomeUnknown(const Context& context, const Request& request,
                                     std::string_view what);

// `peer` sent a result that is none of such an operation.
[[nodiscard]] Refusal DoesNotFit(const Context& context, const Request& request, NodeId peer);

// The time of the request is up.
[[nodiscard]] Refusal GaveUp(const Context& context, const RoutingTable& routes,
                             const Request& request);

// The call was given to a shard before the node knew whether its cluster has key tags.
[[nodiscard]] Refusal TooEarly(const Context& context);

}  // namespace kvd::node

// The errors for requests that a node has accepted but cannot serve. If any attempt of a write may
// have been applied, the error is always OUTCOME_UNKNOWN.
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

// The caller's timeout passed before the request was accepted.
[[nodiscard]] Refusal TooLate(const Context& context);

// The write may or may not be applied. `what` describes the cause.
[[nodiscard]] Refusal OutcomeUnknown(const Context& context, const Request& request,
                                     std::string_view what);

// `peer` sent a result of the wrong type for the operation.
[[nodiscard]] Refusal DoesNotFit(const Context& context, const Request& request, NodeId peer);

// The request has reached its deadline.
[[nodiscard]] Refusal GaveUp(const Context& context, const RoutingTable& routes,
                             const Request& request);

// The call was given to a shard before the node knew whether its cluster has key tags.
[[nodiscard]] Refusal TooEarly(const Context& context);

}  // namespace kvd::node

// The errors for requests that a node has accepted but cannot serve. If any attempt of a write may
// have been applied, the error is always OUTCOME_UNKNOWN.
//
// Pure functions.
#pragma once

#include <string_view>

#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/request_table.h"
#include "server/node/requests/routing_table.h"

namespace kvd::node {

[[nodiscard]] Refusal RefusalOf(const partition::Impossible& impossible, PartitionId partition,
                                bool is_write = true);

// The refusal for a request whose caller's timeout had passed before it was accepted.
[[nodiscard]] Refusal TooLate(const Context& context);

// The error for a write that may or may not be applied. `what` describes the cause.
[[nodiscard]] Refusal OutcomeUnknown(const Context& context, const Request& request,
                                     std::string_view what);

// The error for a forwarded request that `peer` answered with a result of the wrong type.
[[nodiscard]] Refusal DoesNotFit(const Context& context, const Request& request, NodeId peer);

// The refusal for a request that has waited for locked keys until its deadline.
[[nodiscard]] Refusal Busy(const Request& request);

// The request would still wait for its keys at its deadline.
[[nodiscard]] Refusal QueueTooLong(const Request& request);

// The same, because of a firm reservation.
[[nodiscard]] Refusal BehindLargeWrite(const Request& request);

// The error for a request that has reached its deadline.
[[nodiscard]] Refusal GaveUp(const Context& context, const RoutingTable& routes,
                             const Request& request);

// The refusal for a call that was given to the wrong shard. That happens if it arrived before the
// node had a topology, which says whether a {tag} in a key decides the key's partition.
[[nodiscard]] Refusal TooEarly(const Context& context);

}  // namespace kvd::node

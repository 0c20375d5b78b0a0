// The health checks behind /livez, /servez and /readyz. See also node/readiness.h.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "server/daemon/observation/node_probe.h"
#include "server/node/readiness.h"
#include "server/observability/http_message.h"

namespace kvd::daemon {

using node::Check;

// Returns one check, named "node": whether the shards responded. It does not depend on other nodes.
// `facts` is nullopt if the shards did not respond within `timeout`.
[[nodiscard]] std::vector<Check> CheckLife(const std::optional<NodeFacts>& facts, Duration timeout);

// The checks that tell a rolling restart whether it may go on to the next node. They are those of
// CheckLife() and, if that passes, of node::CheckReadiness() and "redis".
[[nodiscard]] std::vector<Check> CheckReadiness(const std::optional<NodeFacts>& facts,
                                                Duration timeout);

// The checks that tell whether clients should be sent here: "node", "member", "serving", "disk" and
// "redis". "owners" is added if no partition owner is reachable. A node that lags or lacks replicas
// passes, because it can forward operations. A node that has left its cluster fails "member".
[[nodiscard]] std::vector<Check> CheckService(const std::optional<NodeFacts>& facts,
                                              Duration timeout);

// The checks for a startup probe, which keeps clients away until it has passed once. They are those
// of CheckReadiness(), unless damaged nodes may hold half of a partition's replicas: one node with
// one or two replicas, two nodes with three. Such damage may never heal, so CheckService() decides.
[[nodiscard]] std::vector<Check> CheckStartup(const std::optional<NodeFacts>& facts,
                                              Duration timeout);

// Returns 200 if all checks pass, else 503. The body lists the failed checks, or all if `verbose`.
// Its last line is `word` or "not `word`".
[[nodiscard]] observability::HttpResponse Report(std::string_view word,
                                                 const std::vector<Check>& checks, bool verbose);

}  // namespace kvd::daemon

// The health checks behind /livez, /servez and /readyz. See also node/readiness.h.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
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

// Whether a rolling restart may stop the next node: CheckLife() and, if that passes,
// node::CheckReadiness().
[[nodiscard]] std::vector<Check> CheckReadiness(const std::optional<NodeFacts>& facts,
                                                Duration timeout);

// Whether clients should be sent here: the checks "node", "member", "serving", "disk" and, if no
// partition owner is reachable, "owners". A node that lags or lacks replicas passes: it forwards.
[[nodiscard]] std::vector<Check> CheckService(const std::optional<NodeFacts>& facts,
                                              Duration timeout);

// Returns 200 if all checks pass, else 503. The body lists the failed checks, or all if `verbose`.
// Its last line is `word` or "not `word`".
[[nodiscard]] observability::HttpResponse Report(std::string_view word,
                                                 const std::vector<Check>& checks, bool verbose);

}  // namespace kvd::daemon

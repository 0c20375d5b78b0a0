// Whether this node answers, and whether it is whole (node/readiness.h): the answers of /livez,
// /servez and /readyz.
//
// Pure. Threading: values.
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

// "node": the shard answers. Says nothing of any other node. `facts`: what the probe said, which
// waited for `timeout`.
[[nodiscard]] std::vector<Check> CheckLife(const std::optional<NodeFacts>& facts, Duration timeout);

// Whether the next node of a rolling restart may be stopped. Only "node", if that fails; else also
// those of node::CheckReadiness().
[[nodiscard]] std::vector<Check> CheckReadiness(const std::optional<NodeFacts>& facts,
                                                Duration timeout);

// Whether clients should be sent here: "node", "member", "serving" and "disk", and "owners" if none
// is within reach. A node that lags or lacks replicas forwards.
[[nodiscard]] std::vector<Check> CheckService(const std::optional<NodeFacts>& facts,
                                              Duration timeout);

// 200 if no check fails, else 503. The text names what fails, or all checks if `verbose`; its last
// line is `word` or "not `word`".
[[nodiscard]] observability::HttpResponse Report(std::string_view word,
                                                 const std::vector<Check>& checks, bool verbose);

}  // namespace kvd::daemon

#include "client/kvctl/jobs/rollout.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "client/kvctl/cli/retrier.h"

namespace kvd::kvctl {

// While a node that has lost its disk is refilled, its former entry is listed under the same name,
// and never reports again. One entry of a name therefore suffices.
std::string NodesFailing(const client::ClusterStatus& status, const NodePredicate& holds) {
  std::set<std::string> names;
  for (const client::NodeStatus& node : status.nodes) names.insert(node.name);
  for (const client::NodeStatus& node : status.nodes) {
    if (holds(node)) names.erase(node.name);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

std::string NamesOfNodesDown(const client::ClusterStatus& status) {
  return NodesFailing(status, [](const client::NodeStatus& node) {
    return node.state != client::NodeState::kDown;
  });
}

Result<client::ClusterStatus> PollUntilAllNodes(Session& session, const NodePredicate& holds) {
  Retrier retrier(session,
                  {.pause = std::chrono::milliseconds(25), .retry_on = RetryOn::kAllButPermanent});
  std::optional<client::ClusterStatus> last;
  const Result<> ended = retrier.Await([&](Duration /*timeout*/) -> PollResult {
    auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
    if (!status.ok()) return status.error();
    if (!last) session.Widen(*status);
    last = *std::move(status);
    return NodesFailing(*last, holds).empty() ? PollResult::Done()
                                              : PollResult::NotYet(NotDoneInTime());
  });
  if (last && (ended.ok() || retrier.ran_out_of_time())) return *std::move(last);
  return ended.status();
}

}  // namespace kvd::kvctl

#include "client/kvctl/jobs/rollout.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <set>
#include <utility>

#include "client/kvctl/jobs/follow.h"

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
  constexpr Duration kPause = std::chrono::milliseconds(25);
  const auto ask = [&] { return session.cluster().GetStatus({.timeout = session.TimeLeft()}); };
  auto last = ask();
  if (last.ok()) session.Widen(*last);
  while (!(last.ok() && NodesFailing(*last, holds).empty()) && !session.IsOutOfTime()) {
    Rest(session, kPause);
    auto next = ask();
    if (!next.ok() && next.error().reason == Reason::kPermissionDenied) return next.error();
    if (next.ok()) last = std::move(next);
  }
  if (!last.ok()) return last.error();
  return *std::move(last);
}

}  // namespace kvd::kvctl

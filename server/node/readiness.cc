#include "server/node/readiness.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace kvd::node {
namespace {

std::string WrongIf(bool wrong, std::string why) {
  return wrong ? std::move(why) : std::string();
}

std::string DescribeLag(const raft::Lag& lag) {
  if (lag.snapshots == 1) return "1 replica waits for a snapshot";
  if (lag.snapshots > 0) return fmt::format("{} replicas wait for a snapshot", lag.snapshots);
  if (lag.bytes > kInFlightBytes) return fmt::format("{} MiB have yet to arrive", lag.bytes >> 20U);
  return fmt::format("{} entries have yet to arrive", lag.entries);
}

std::string DescribeCuts(const std::vector<CutLink>& cuts) {
  if (cuts.empty()) return {};
  const std::string more = fmt::format(", nor can {} more pairs", cuts.size() - 1);
  return fmt::format("{} and {} cannot reach each other{}", cuts.front().first, cuts.front().second,
                     cuts.size() > 1 ? more : "");
}

}  // namespace

std::vector<Check> CheckReadiness(const ClusterView& view) {
  const auto self = std::ranges::find(view.nodes, view.self.uuid,
                                      [](const NodeView& each) { return each.card.uuid; });
  const bool drains = self != view.nodes.end() && self->state == NodeState::kDraining;
  const Load load = self != view.nodes.end() ? self->load.value_or(Load{}) : Load{};
  const std::string member =
      view.joining ? "joining, not all of its replicas have come" : view.waiting_for;
  // `caught_up` tolerates no lag in a follower whose leader is still probing for where their logs
  // match. If that leader stopped now, its successor might no longer have the entries to send.
  return {
      {"member", member},
      {"serving", WrongIf(drains, "draining, the node is about to stop")},
      {"replicas", WrongIf(view.missing > 0, fmt::format("{} have yet to be made or to get a vote, "
                                                         "{} are here",
                                                         view.missing, view.replicas))},
      {"owners", WrongIf(view.leaderless > 0, fmt::format("{} of {} replicas have no owner within "
                                                          "reach",
                                                          view.leaderless, view.replicas))},
      {"caught_up", WrongIf(!IsCaughtUp(load.lag) || load.lag.probed > 0, DescribeLag(load.lag))},
      {"links", DescribeCuts(view.cut_links)},
      {"disk", WrongIf(load.disk_stalled, "stalled, " + load.stall_cause)},
      {"data", WrongIf(load.damaged, "damaged, see the log")},
  };
}

}  // namespace kvd::node

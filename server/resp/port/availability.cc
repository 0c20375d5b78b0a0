#include "server/resp/port/availability.h"

#include <algorithm>

namespace kvd::resp {
namespace {

// An owner that is cut off takes seconds to step down. That it hears nobody is known sooner.
bool ReachesAnOwner(const node::ClusterView& view) {
  const bool hears_a_replica = std::ranges::any_of(view.nodes, [&](const node::NodeView& each) {
    return each.card.uuid != view.self.uuid && each.replicas > 0 &&
           each.state != node::NodeState::kSuspect && each.state != node::NodeState::kDown;
  });
  if (view.replicas == 0) return hears_a_replica;
  return view.leaderless < view.replicas && (hears_a_replica || view.replication <= 1);
}

bool IsDraining(const node::ClusterView& view) {
  return std::ranges::any_of(view.nodes, [&](const node::NodeView& each) {
    return each.card.uuid == view.self.uuid && each.state == node::NodeState::kDraining;
  });
}

}  // namespace

void Availability::Observe(const node::ClusterView& view, bool is_sentinel, Instant now) {
  if (is_sentinel && IsDraining(view)) {
    state_ = State::kStopping;
  } else if (ReachesAnOwner(view)) {
    state_ = State::kServing;
    cut_off_since_.reset();
  } else if (!cut_off_since_) {
    cut_off_since_ = now;
  } else if (now - *cut_off_since_ >= (is_sentinel ? kSentinelPatience : kPatience)) {
    state_ = State::kCutOff;
  }
}

bool CanAdvertise(const config::HostPort& listen, const topology::NodeCard& self) {
  if (!listen.is_loopback()) return !listen.is_wildcard();
  const auto for_peers = config::HostPort::Parse(self.peer_address);
  return for_peers.ok() && for_peers->is_loopback();
}

}  // namespace kvd::resp

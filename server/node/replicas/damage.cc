#include "server/node/replicas/damage.h"

#include <algorithm>
#include <string>
#include <utility>

namespace kvd::node {
namespace {

bool IsDamaged(const NodeView& node) {
  return node.load && node.load->damaged;
}

bool CanBeReliedOn(const NodeView& node) {
  return node.state == NodeState::kUp && node.load && IsCaughtUp(node.load->lag) &&
         !node.load->disk_full && !node.load->disk_stalled;
}

bool IsHealthy(const ClusterView& view) {
  return std::ranges::all_of(view.nodes, CanBeReliedOn) && view.cut_links.empty() &&
         view.leaderless == 0 && view.weakened == Weakened{};
}

}  // namespace

void Damage::Note(const Status& status) {
  if (status.code() != StatusCode::kDataLoss || is_found()) return;
  found_at_ = context_.now;
  outbox_.TellShards([](ShardMessage& message) { message.damaged = true; });
  const bool has_copies =
      context_.topology != nullptr && context_.topology->replication >= kReplicasToRenew;
  effects_.log.push_back(
      {LogLevel::kError,
       "node",
       has_copies
           ? "the data is damaged: this node hands over what it owns, and copies everything "
             "anew as soon as the cluster can do without it; check the disk"
           : "the data is damaged, and there are too few replicas to copy it anew; check the "
             "disk, and restore a backup",
       {{"error", Message(status)}}});
}

void Damage::OnTold() {
  if (!is_found()) found_at_ = context_.now;
}

void Damage::Tend(const ClusterView& view) {
  if (context_.now < *found_at_ + kDamageAnnouncedFor || view.replication < kReplicasToRenew)
    return;
  const std::string_view why = WhyNotYet(view);
  effects_.renew = why.empty();
  if (why.empty() || std::exchange(has_told_why_, true)) return;
  effects_.log.push_back({LogLevel::kWarn,
                          "node",
                          "the damaged data is not copied anew yet: " + std::string(why),
                          {}});
}

std::string_view Damage::WhyNotYet(const ClusterView& view) const {
  if (std::ranges::count_if(view.nodes, IsDamaged) >= view.replication) {
    return "so many nodes are damaged that a key may have no good replica; make a backup, then "
           "empty their data directories, one node at a time";
  }
  if (!IsHealthy(view) || !std::ranges::all_of(context_.topology->jobs, &topology::Job::HasEnded)) {
    return "the cluster cannot do without this node, see kvctl status and kvctl jobs";
  }
  const bool is_first = std::ranges::find_if(view.nodes, IsDamaged)->card.uuid == view.self.uuid;
  return is_first ? "" : "another damaged node goes first, see its log";
}

}  // namespace kvd::node

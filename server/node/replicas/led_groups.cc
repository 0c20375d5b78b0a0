#include "server/node/replicas/led_groups.h"

#include <algorithm>
#include <chrono>

#include "server/topology/reports.h"

namespace kvd::node {

void LedGroups::OnLeaderChanged(LocalReplica& replica) {
  Remove(replica);
  if (!replica.Leads()) return;
  const auto behind =
      std::ranges::upper_bound(leaders_, replica.partition(), {}, &LocalReplica::partition);
  leaders_.insert(behind, &replica);
  ++changes_;
}

void LedGroups::Remove(const LocalReplica& replica) {
  changes_ += std::erase(leaders_, &replica);
}

std::vector<OwnedPartition> LedGroups::OwnedWithout(NodeId peer) const {
  std::vector<OwnedPartition> owned;
  for (const LocalReplica* leader : leaders_) {
    const raft::Replica& raft = leader->raft();
    if (raft.role() != raft::Role::kLeader) continue;
    const auto& voters = raft.configuration().voters;
    // A voter that is to go needs the announcement before it loses its replica.
    const bool votes = std::ranges::count(voters, peer, &raft::ReplicaDescriptor::node) > 0;
    if (votes && std::ranges::count(leader->order(), peer) > 0) continue;
    owned.push_back({leader->partition(), raft.term(), raft.self().id});
  }
  return owned;
}

// An idle group adds its Raft heartbeat to only every fourth frame, because the heartbeats of
// hundreds of groups are most of an idle node's work. That is safe: followers campaign only after
// ten heartbeat intervals. If there are few groups, all use the same frame, which is cheapest. If
// there are many, they are spread over the four frames, so that no frame takes long to handle.
//
// Among many groups, one that keeps committing also waits for its turn. Its appends carry the
// commit index, and each heartbeat would make the followers apply a batch of one or two entries.
bool LedGroups::Beat(NodeId peer, Frame& frame, Instant now, bool of_all) {
  constexpr uint32_t kTurns = 4;
  constexpr size_t kFew = 200;
  constexpr Duration kLately = std::chrono::milliseconds(100);
  const uint32_t turn = beats_[peer]++ % kTurns;
  const auto slots = static_cast<uint32_t>(std::min<size_t>(kTurns, 1 + leaders_.size() / kFew));
  const size_t before = frame.raft.size();
  if (turn < slots) frame.raft.reserve(before + leaders_.size() / slots + 1);
  for (LocalReplica* leader : leaders_) {
    const bool is_turn = of_all || leader->partition().value % slots == turn;
    if (!is_turn && slots > 1 && now < leader->committed_at() + kLately) continue;
    leader->Beat(peer, is_turn, frame, now);
  }
  return frame.raft.size() > before;
}

Instant LedGroups::LedSince(const std::function<Instant(NodeId)>& seen_by, Instant now) const {
  Instant since = now;
  for (const LocalReplica* leader : leaders_) {
    const raft::Replica& raft = leader->raft();
    if (raft.role() != raft::Role::kLeader) continue;
    const auto seen = [&](const raft::ReplicaDescriptor& member) {
      const bool is_self = member.node == raft.self().node;
      const Instant at = is_self ? now : std::max(seen_by(member.node), Instant{});
      return static_cast<Index>(at.time_since_epoch().count());
    };
    // The send time of this node's newest heartbeat that a majority of the group has echoed.
    const auto count = static_cast<Duration::rep>(raft.configuration().MajorityIndex(seen));
    since = std::min(since, count == 0 ? Instant::min() : Instant(Duration(count)));
  }
  return since;
}

Weakened LedGroups::FindWeakened() const {
  Weakened weakened;
  for (const LocalReplica* leader : leaders_) {
    if (leader->partition() == topology::kSystemPartition) {
      weakened.system_group = !leader->HasAllVoters();
      continue;
    }
    if (!leader->HasAllVoters()) ++weakened.partitions;
    if (leader->IsStalled()) ++weakened.stalled;
  }
  return weakened;
}

raft::Lag LedGroups::LagOf(NodeId peer) const {
  raft::Lag lag;
  for (const LocalReplica* leader : leaders_) lag += leader->LagOn(peer);
  return lag;
}

}  // namespace kvd::node

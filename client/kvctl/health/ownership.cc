#include "client/kvctl/health/ownership.h"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "client/kvctl/health/outlook.h"

namespace kvd::kvctl {
namespace {

using client::Group;
using client::Ring;
using client::RingPartition;

// Tells the voters of each partition. REQUIRES: the survey has a ring, and outlives this object.
class Voters {
 public:
  explicit Voters(const Survey& survey) : ring_(*survey.ring) {
    if (!survey.moving) return;
    for (const Group& group : *survey.moving) moving_[group.partition.value] = &group;
  }

  // Empty if no owner has reported them.
  [[nodiscard]] std::vector<std::string_view> Of(uint32_t partition) const {
    std::vector<std::string_view> names;
    const auto group = moving_.find(partition);
    if (group == moving_.end()) {
      for (const uint32_t node : ring_.partitions[partition].replicas) {
        names.emplace_back(ring_.nodes[node].name);
      }
    } else if (!group->second->owner.empty()) {
      for (const Group::Copy& copy : group->second->copies) {
        if (copy.role == Group::Role::kVoter) names.emplace_back(copy.node);
      }
    }
    return names;
  }

 private:
  const Ring& ring_;
  std::map<uint32_t, const Group*> moving_;
};

bool HasAbsentNode(const Ring& ring) {
  return std::ranges::any_of(ring.nodes, IsAbsent, &client::RingNode::state);
}

// Where `ring` names an absent owner, takes the later one that `other` knows.
void AdoptOwners(const Ring& other, Ring& ring) {
  if (other.epoch != ring.epoch || other.nodes.size() != ring.nodes.size() ||
      other.partitions.size() != ring.partitions.size()) {
    return;
  }
  for (size_t p = 0; p < ring.partitions.size(); ++p) {
    RingPartition& ours = ring.partitions[p];
    const RingPartition& theirs = other.partitions[p];
    if (!HasUnknownOwner(ring, ours)) continue;
    if (theirs.term <= ours.term || !HasKnownOwner(ring, theirs)) continue;
    ours.owner = theirs.owner;
    ours.term = theirs.term;
  }
}

void MarkUnserved(const Survey& survey, Ring& ring) {
  std::set<std::string_view> reached;
  for (const client::RingNode& node : ring.nodes) {
    if (!IsAbsent(node.state) || IsBehindCut(survey.status, node.name)) reached.insert(node.name);
  }
  const bool lists_planned_replicas = !survey.moving && IsRaisingReplicas(survey.known_jobs());
  const Voters voters(survey);
  for (uint32_t p = 0; p < ring.partitions.size(); ++p) {
    RingPartition& partition = ring.partitions[p];
    const bool has_owner = reached.contains(ring.nodes[partition.owner].name);
    const std::vector<std::string_view> names = voters.Of(p);
    const auto up = std::ranges::count_if(names, [&](auto name) { return reached.contains(name); });
    bool is_served = 2 * static_cast<size_t>(up) > names.size();
    if (names.empty()) is_served = has_owner && partition.term != 0;
    if (lists_planned_replicas) is_served = has_owner;
    if (!is_served) partition.leaderless = true;
  }
}

}  // namespace

std::optional<Ring> CurrentRing(const Survey& survey) {
  if (!survey.ring || !HasAbsentNode(*survey.ring)) return survey.ring;
  Ring ring = *survey.ring;
  for (const Probe& probe : survey.probes) {
    if (probe.ring) AdoptOwners(*probe.ring, ring);
  }
  MarkUnserved(survey, ring);
  return ring;
}

bool HasKnownOwner(const Ring& ring, const RingPartition& partition) {
  return !partition.leaderless && !IsAbsent(ring.nodes[partition.owner].state);
}

// While all nodes are reached, only the status counts. Unlike the ring, it leaves out the
// partitions that just change hands.
uint64_t CountUnserved(const Survey& survey) {
  uint64_t unserved = 0;
  if (const auto ring = CurrentRing(survey); !ring) {
    for (const client::NodeStatus& node : survey.status.nodes) {
      if (node.state == client::NodeState::kDown) unserved += CountOnlyReplicas(survey, node);
    }
  } else if (HasAbsentNode(*ring)) {
    unserved =
        static_cast<uint64_t>(std::ranges::count_if(ring->partitions, &RingPartition::leaderless));
  }
  return std::max<uint64_t>(unserved, survey.status.leaderless);
}

uint64_t CountOnlyReplicas(const Survey& survey, const client::NodeStatus& node) {
  if (!survey.ring) return survey.status.replication <= 1 ? node.replicas : 0;
  const Voters voters(survey);
  uint64_t count = 0;
  for (uint32_t p = 0; p < survey.ring->partitions.size(); ++p) {
    const std::vector<std::string_view> names = voters.Of(p);
    if (names.size() == 1 && names.front() == node.name) ++count;
  }
  return count;
}

client::ClusterStatus WithCurrentOwners(const Survey& survey) {
  client::ClusterStatus status = survey.status;
  const auto ring = CurrentRing(survey);
  if (!ring || ring->epoch != status.epoch || ring->nodes.size() != status.nodes.size()) {
    return status;
  }
  for (client::NodeStatus& node : status.nodes) node.owned = 0;
  for (const RingPartition& partition : ring->partitions) {
    if (!HasKnownOwner(*ring, partition)) continue;
    const auto owner = std::ranges::find_if(status.nodes, [&](const client::NodeStatus& node) {
      return node.name == ring->nodes[partition.owner].name && !IsAbsent(node.state);
    });
    if (owner != status.nodes.end()) ++owner->owned;
  }
  return status;
}

}  // namespace kvd::kvctl

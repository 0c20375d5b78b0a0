#include "server/topology/salvage.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "common/check.h"
#include "server/topology/desired_placement.h"
#include "server/topology/voters.h"

namespace kvd::topology {
namespace {

using Loss = GroupSalvage::Loss;
using FoundReplicas = std::vector<FoundReplica>;

// A recovery adds these amounts to the epoch and to the log indexes. They are so large that no lost
// node can have been that far ahead of the survivors.
constexpr uint64_t kEpochsBeyond = uint64_t{1} << 20U;
constexpr Index kIndexesBeyond = Index{1} << 40U;

bool IsBetter(const FoundReplica& a, const FoundReplica& b) {
  const auto rank = [](const FoundReplica& found) {
    return std::tuple(found.last_term, found.last_index, !found.is_damaged);
  };
  return rank(a) != rank(b) ? rank(a) > rank(b) : a.replica.node < b.replica.node;
}

bool IsGiven(const FoundReplicas& replicas, ReplicaId id) {
  return std::ranges::any_of(replicas, [id](const FoundReplica& found) {
    return found.replica.id == id && !found.outdated;
  });
}

// Returns the log index at which all groups continue, above any index that a group may have
// reached. Each earlier recovery added kIndexesBeyond, but the survivors may have no replica that
// shows this. Each also added kEpochsBeyond to the epoch, so the epoch tells how many there were.
Index IndexBeyond(const Topology& newest, const FoundReplicas& replicas) {
  Index highest = newest.first_index + newest.epoch.value / kEpochsBeyond * kIndexesBeyond;
  for (const FoundReplica& found : replicas) highest = std::max(highest, found.last_index);
  return highest + kIndexesBeyond;
}

GroupSalvage SalvageOf(GroupId group, const FoundReplicas& replicas, Index index) {
  GroupSalvage salvage{.group = group, .term = 1, .index = index};
  if (replicas.empty()) {
    salvage.loss = Loss::kEverything;
    return salvage;
  }
  const auto is_given = [&](ReplicaId id) { return IsGiven(replicas, id); };
  salvage.best = *std::ranges::min_element(replicas, IsBetter);
  salvage.replica = salvage.best->replica;
  const raft::Configuration& configuration = salvage.best->configuration;
  for (const raft::ReplicaDescriptor& member : configuration.All()) {
    if (configuration.IsVoter(member.id) && is_given(member.id)) ++salvage.voters_given;
  }
  salvage.loss = configuration.HasMajority(is_given) ? Loss::kNone : Loss::kLastWrites;
  for (const FoundReplica& found : replicas) {
    salvage.term = std::max({salvage.term, found.term + 1, found.last_term + 1});
  }
  return salvage;
}

// Returns an id above every replica id that a surviving node knows, because ids are never reused.
ReplicaId FirstFreeId(const Topology& newest, const FoundReplicas& replicas) {
  ReplicaId free = newest.next_replica;
  const auto see = [&free](ReplicaId id) { free = std::max(free, ReplicaId{id.value + 1}); };
  for (const FoundReplica& found : replicas) {
    see(found.replica.id);
    for (const raft::ReplicaDescriptor& member : found.configuration.All()) see(member.id);
  }
  return free;
}

Topology WithoutLost(const Topology& newest, const std::set<NodeId>& survivors,
                     const Uuid& cluster_id) {
  Topology next = newest;
  next.epoch.value += kEpochsBeyond;
  next.members.clear();
  for (const Member& member : newest.members) {
    if (survivors.contains(member.id)) {
      next.members.push_back({member.id, member.card, MemberState::kActive});
    } else {
      next.removed.push_back({member.id, member.card.uuid, member.card.name, next.epoch});
    }
  }
  KVD_CHECK_OP(==, next.members.size(), survivors.size());
  next.cluster_id = cluster_id;
  if (const Job* job = newest.FindReplicationJob())
    next.desired_replication = job->replication_before;
  for (Job& job : next.jobs) {
    if (!job.HasEnded()) job.state = JobState::kAborted;
  }
  return next;
}

// The surviving replica `best` keeps its id. All other desired replicas get new ids.
void ReassignReplicaIds(std::vector<raft::ReplicaDescriptor>& desired,
                        const std::optional<FoundReplica>& best, ReplicaId& next) {
  for (raft::ReplicaDescriptor& replica : desired) {
    if (best && best->replica.node == replica.node) {
      replica.id = best->replica.id;
      continue;
    }
    replica.id = next;
    ++next.value;
  }
}

std::vector<raft::ReplicaDescriptor>& DesiredOf(Topology& topology, GroupId group) {
  if (group == kSystemGroup) return topology.system_voters;
  return topology.ring[PartitionOf(group).value];
}

Topology WithVotersLike(Topology topology, const std::optional<FoundReplica>& best) {
  std::set<NodeId> present;
  if (best) present.insert(best->replica.node);
  const auto voters = ChooseVoters(topology.members, present, {});
  return WithVoters(std::move(topology), voters);
}

}  // namespace

size_t Salvage::Count(Loss loss) const {
  return static_cast<size_t>(std::ranges::count(groups, loss, &GroupSalvage::loss));
}

Salvage PlanSalvage(const Topology& newest, const std::set<NodeId>& survivors,
                    const std::vector<FoundReplica>& replicas, const Uuid& cluster_id) {
  std::map<GroupId, FoundReplicas> by_group;
  for (const FoundReplica& found : replicas) by_group[found.group].push_back(found);
  Salvage salvage;
  const Index index = IndexBeyond(newest, replicas);
  for (uint32_t group = 0; group <= newest.partitions(); ++group) {
    salvage.groups.push_back(SalvageOf(GroupId{group}, by_group[GroupId{group}], index));
  }
  Topology next = WithDesiredPlacement(WithoutLost(newest, survivors, cluster_id));
  next = WithVotersLike(std::move(next), salvage.groups.front().best);
  next.next_replica = std::max(next.next_replica, FirstFreeId(newest, replicas));
  for (GroupSalvage& group : salvage.groups) {
    std::vector<raft::ReplicaDescriptor>& desired = DesiredOf(next, group.group);
    ReassignReplicaIds(desired, group.best, next.next_replica);
    if (!group.best) group.replica = {.id = desired.front().id, .node = desired.front().node};
  }
  salvage.topology = std::move(next);
  return salvage;
}

bool WasSalvaged(const Topology& topology) {
  return topology.epoch.value >= kEpochsBeyond;
}

}  // namespace kvd::topology

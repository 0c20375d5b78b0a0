#include "server/topology/topology.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/check.h"
#include "server/topology/desired_placement.h"
#include "server/topology/voters.h"

namespace kvd::topology {

std::vector<NodeId> Topology::OwnerOrder(PartitionId partition) const {
  KVD_CHECK_OP(<, partition.value, partitions());
  std::vector<NodeId> nodes;
  for (const raft::ReplicaDescriptor& replica : ring[partition.value])
    nodes.push_back(replica.node);
  if (!preference.is_set()) return nodes;
  const auto others = std::stable_partition(nodes.begin(), nodes.end(),
                                            [this](NodeId node) { return IsPreferred(node); });
  // Behind a preferred node all lists have one order, so the owners stay together if it fails.
  if (!preference.node.empty() && others != nodes.begin()) std::sort(others, nodes.end());
  return nodes;
}

const raft::ReplicaDescriptor& Topology::PreferredOwner(PartitionId partition) const {
  const NodeId first = OwnerOrder(partition).front();
  return *std::ranges::find(ring[partition.value], first, &raft::ReplicaDescriptor::node);
}

bool Topology::IsPreferred(NodeId node) const {
  const Member* member = Find(node);
  return member != nullptr && preference.Matches(member->card);
}

const Member* Topology::Find(NodeId id) const {
  const auto it = std::ranges::lower_bound(members, id, {}, &Member::id);
  return it != members.end() && it->id == id ? &*it : nullptr;
}

const Member* Topology::Find(const Uuid& uuid) const {
  const auto it = std::ranges::find(members, uuid, [](const Member& m) { return m.card.uuid; });
  return it != members.end() ? &*it : nullptr;
}

const Member* Topology::FindName(std::string_view name) const {
  const auto is_named = [&](const Member& member) { return member.card.name == name; };
  const auto it = std::find_if(members.rbegin(), members.rend(), is_named);  // Newest member first.
  return it != members.rend() ? &*it : nullptr;
}

const Removed* Topology::FindRemoved(const Uuid& uuid) const {
  const auto it = std::ranges::find(removed, uuid, &Removed::uuid);
  return it != removed.end() ? &*it : nullptr;
}

const Job* Topology::FindJob(JobId id) const {
  const auto it = std::ranges::find(jobs, id, &Job::id);
  return it != jobs.end() ? &*it : nullptr;
}

const Job* Topology::FindJobOf(NodeId node) const {
  const auto it = std::ranges::find_if(
      jobs, [&](const Job& job) { return !job.HasEnded() && job.Concerns(node); });
  return it != jobs.end() ? &*it : nullptr;
}

const Job* Topology::FindReplicationJob() const {
  const auto it = std::ranges::find_if(
      jobs, [](const Job& job) { return job.kind == JobKind::kReplication && !job.HasEnded(); });
  return it != jobs.end() ? &*it : nullptr;
}

uint32_t Topology::AssuredReplication() const {
  const Job* job = FindReplicationJob();
  if (job == nullptr) return replication;
  return std::min({replication, job->replication_before, job->replication_after});
}

bool Topology::IsDesiredOn(NodeId node) const {
  const auto is_there = [&](const std::vector<raft::ReplicaDescriptor>& replicas) {
    return std::ranges::find(replicas, node, &raft::ReplicaDescriptor::node) != replicas.end();
  };
  return is_there(system_voters) || std::ranges::any_of(ring, is_there);
}

bool Job::Concerns(NodeId node) const {
  return std::ranges::find(nodes, node) != nodes.end();
}

Topology FoundTopology(const Uuid& cluster_id, const ClusterTerms& terms,
                       std::vector<NodeCard> cards) {
  std::ranges::sort(cards, {}, &NodeCard::name);
  Topology topology;
  topology.cluster_id = cluster_id;
  topology.cluster_name = terms.name;
  topology.epoch = kFoundingEpoch;
  topology.feature_level = std::ranges::min(cards, {}, &NodeCard::feature_level).feature_level;
  topology.founding_level = topology.feature_level;
  topology.key_tags = true;
  topology.first_index = terms.first_index;
  topology.desired_replication = terms.replication;
  for (NodeCard& card : cards) {
    topology.members.push_back({topology.next_node, std::move(card)});
    ++topology.next_node.value;
  }
  topology.ring.resize(terms.partitions);
  const std::vector<NodeId> voters = ChooseVoters(topology.members, {}, {});
  return WithVoters(WithDesiredPlacement(std::move(topology)), voters);
}

Status CheckTerms(const ClusterTerms& terms, const Topology& topology) {
  const auto differs = [](std::string_view key, const auto& file, const auto& founded) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("cluster.{} is {} in the cluster file and {} in the founded "
                                  "cluster; it is fixed at founding: correct the file",
                                  key, file, founded));
  };
  if (terms.name != topology.cluster_name) {
    return differs("name", terms.name, topology.cluster_name);
  }
  if (terms.partitions != topology.partitions()) {
    return differs("partitions", terms.partitions, topology.partitions());
  }
  if (terms.first_index != 0 && terms.first_index != topology.first_index) {
    return differs("first_index", terms.first_index, topology.first_index);
  }
  return OkStatus();
}

}  // namespace kvd::topology

#include "server/node/core/context.h"

#include <fmt/format.h>

#include <algorithm>
#include "common/check.h"
#include "server/topology/reports.h"

namespace kvd::node {

const std::vector<raft::ReplicaDescriptor>& Context::DesiredReplicas(PartitionId partition) const {
  if (partition == topology::kSystemPartition) return topology->system_voters;
  KVD_CHECK(partition.value < topology->partitions(),
            fmt::format("partition {} of {}", partition.value, topology->partitions()));
  return topology->ring[partition.value];
}

std::vector<NodeId> Context::DesiredNodes(PartitionId partition) const {
  if (partition != topology::kSystemPartition) return topology->OwnerOrder(partition);
  std::vector<NodeId> nodes;
  for (const raft::ReplicaDescriptor& replica : DesiredReplicas(partition)) {
    nodes.push_back(replica.node);
  }
  return nodes;
}

PartitionId Context::PartitionFor(const Operation& operation) const {
  if (std::holds_alternative<Administer>(operation)) return topology::kSystemPartition;
  if (std::holds_alternative<Scan>(operation)) {
    return PartitionId{shard.index % topology->partitions()};  // Any shard may gather it.
  }
  if (const auto* part = std::get_if<ScanPart>(&operation)) return part->partitions.front();
  if (const auto* poll = std::get_if<WatchPoll>(&operation)) return poll->cursors.front().partition;
  if (const auto* errand = std::get_if<Errand>(&operation)) return errand->partition;
  if (const auto* count = std::get_if<CountReplicas>(&operation)) return count->partition;
  return topology->key_placement().PartitionOf(KeyOf(operation));
}

bool Context::HasGroup(GroupId group) const {
  return group == kSystemGroup || PartitionOf(group).value < topology->partitions();
}

std::string Context::NameOf(NodeId node) const {
  const topology::Member* member = topology != nullptr ? topology->Find(node) : nullptr;
  return member != nullptr ? member->card.name : fmt::format("node {}", node.value);
}

uint64_t Context::ShareOf(uint64_t limit, ShardUsage::Amount amount) const {
  return std::max(limit - std::min(limit, other_shards.*amount), limit / shard.count);
}

}  // namespace kvd::node

#include "server/node/scan/read_bounds.h"

#include <algorithm>

#include "common/sabotage.h"

namespace kvd::node {

bool ReadBounds::HasAllReplicas(uint32_t partitions) const {
  for (uint32_t p = 0; p < partitions; ++p) {
    if (!OfReplica(PartitionId{p})) return false;
  }
  return true;
}

void ReadBounds::Learn(std::span<const Commit> commits) {
  for (const Commit& commit : commits) {
    if (commit.partition.value >= learned_.size()) learned_.resize(commit.partition.value + 1);
    learned_[commit.partition.value] = commit.index;
  }
}

std::vector<Index> ReadBounds::OfAll(uint32_t partitions) const {
  std::vector<Index> bounds = learned_;
  bounds.resize(partitions);
  for (uint32_t p = 0; p < partitions; ++p) {
    bounds[p] = std::max(bounds[p], OfReplica(PartitionId{p}).value_or(0));
  }
  return bounds;
}

partition::ReadBound ReadBounds::At(PartitionId partition, Index index) const {
  if (IsBroken(Rule::kReaderNotesBounds)) {
    index = OfReplica(partition).value_or(index);
  }
  return {index, Find(partition)};
}

}  // namespace kvd::node

#include "client/engine/routes.h"

#include <algorithm>

namespace kvd::client {

void Routes::Learn(const Ring& ring, const std::vector<NodeIndex>& nodes) {
  placement_ = ring.key_placement();
  members_.clear();
  for (size_t i = 0; i < nodes.size(); ++i) members_.push_back({ring.nodes[i].name, nodes[i]});
  owners_.clear();
  for (const RingPartition& partition : ring.partitions) owners_.push_back(partition.owner);
}

std::optional<NodeIndex> Routes::Learn(PartitionId partition, std::string_view owner) {
  if (partition.value >= owners_.size()) return std::nullopt;
  uint32_t& known = owners_[partition.value];
  if (members_[known].name != owner) {
    const auto member = std::ranges::find(members_, owner, &Member::name);
    if (member == members_.end()) return std::nullopt;
    known = static_cast<uint32_t>(member - members_.begin());
  }
  return members_[known].index;
}

NodeIndex Routes::OwnerOf(std::string_view key) const {
  if (owners_.empty()) return kNoNode;
  return members_[owners_[placement_.PartitionOf(key).value]].index;
}

}  // namespace kvd::client

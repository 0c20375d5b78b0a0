#include "client/engine/routes.h"

#include <algorithm>

namespace kvd::client {

void Routes::Learn(const Ring& ring) {
  placement_ = ring.key_placement();
  nodes_ = ring.nodes;
  owners_.clear();
  for (const RingPartition& partition : ring.partitions) owners_.push_back(partition.owner);
}

const std::string* Routes::Learn(PartitionId partition, std::string_view owner) {
  if (partition.value >= owners_.size()) return nullptr;
  uint32_t& known = owners_[partition.value];
  if (nodes_[known].name != owner) {
    const auto node = std::ranges::find(nodes_, owner, &RingNode::name);
    if (node == nodes_.end()) return nullptr;
    known = static_cast<uint32_t>(node - nodes_.begin());
  }
  return &nodes_[known].address;
}

const std::string* Routes::AddressOf(std::string_view key) const {
  if (owners_.empty()) return nullptr;
  const PartitionId partition = placement_.PartitionOf(key);
  return &nodes_[owners_[partition.value]].address;
}

std::vector<std::string> Routes::Addresses() const {
  std::vector<std::string> addresses;
  addresses.reserve(nodes_.size());
  for (const RingNode& node : nodes_) addresses.push_back(node.address);
  return addresses;
}

}  // namespace kvd::client

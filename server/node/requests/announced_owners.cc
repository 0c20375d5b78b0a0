#include "server/node/requests/announced_owners.h"

#include <algorithm>

#include "server/topology/reports.h"

namespace kvd::node {

void AnnouncedOwners::Record(NodeId peer, const Shard& sender,
                             std::span<const OwnedPartition> owned) {
  if (sender.count == context_.shard.count && sender != context_.shard) return;
  announcers_.insert(peer);
  for (auto& [partition, known] : announcements_) {
    if (known.owner.node != peer || !sender.Holds(partition)) continue;
    known.holds_until = std::min(known.holds_until, context_.now + kHandover);
  }
  for (const auto& [partition, term, replica] : owned) {
    const bool exists = partition == topology::kSystemPartition ||
                        partition.value < context_.topology->partitions();
    if (!exists || !context_.shard.Holds(partition)) continue;
    Announcement& known = announcements_[partition];
    if (term >= known.owner.term) known = {{.term = term, .node = peer, .replica = replica}};
  }
}

std::optional<OwnerHint> AnnouncedOwners::Of(PartitionId partition) const {
  const auto known = announcements_.find(partition);
  if (known == announcements_.end() || known->second.holds_until <= context_.now) return {};
  return known->second.owner;
}

}  // namespace kvd::node

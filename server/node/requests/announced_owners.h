// The owners that peers announce in their heartbeats, of the partitions in which this node does not
// vote, or is to lose its vote. Without them a node would learn of a failover only by a request for
// that partition.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"

namespace kvd::node {

class AnnouncedOwners {
 public:
  explicit AnnouncedOwners(const Context& context) : context_(context) {}

  // `owned` is all that the shard `sender` of `peer` owns. Its other announcements are withdrawn.
  void Record(NodeId peer, const Shard& sender, std::span<const OwnedPartition> owned);

  // A withdrawn announcement holds for a moment longer, in which its successor should arrive.
  [[nodiscard]] std::optional<OwnerHint> Of(PartitionId partition) const;

  // False for a node that has not announced its partitions since its link came up.
  [[nodiscard]] bool Announces(NodeId peer) const { return announcers_.contains(peer); }

  // The peer may have restarted, so what it announced before may be incomplete.
  void OnLinkUp(NodeId peer) { announcers_.erase(peer); }

 private:
  static constexpr Duration kHandover = std::chrono::milliseconds(500);

  struct Announcement {
    OwnerHint owner;
    Instant holds_until = Instant::max();  // Less once it is withdrawn.
  };

  const Context& context_;
  std::map<PartitionId, Announcement> announcements_;
  std::set<NodeId> announcers_;
};

}  // namespace kvd::node

// The members of a ring, numbered 0..N-1 in the order of their ids and grouped by zone. The order
// in which the caller lists them therefore has no influence on the ring.
//
// Pure. Threading: immutable.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "server/ring/ring.h"

namespace kvd::ring {

using MemberIndex = uint32_t;
using ZoneIndex = uint32_t;

class MemberTable {
 public:
  // REQUIRES: `members` is not empty; ids are distinct and none is 0.
  explicit MemberTable(std::span<const RingMember> members);

  [[nodiscard]] uint32_t size() const { return static_cast<uint32_t>(ids_.size()); }
  [[nodiscard]] NodeId IdOf(MemberIndex member) const { return ids_[member]; }
  [[nodiscard]] std::optional<MemberIndex> Find(NodeId id) const;

  [[nodiscard]] uint32_t zones() const { return static_cast<uint32_t>(zones_.size()); }
  [[nodiscard]] ZoneIndex ZoneOf(MemberIndex member) const { return zone_of_[member]; }
  [[nodiscard]] std::span<const MemberIndex> MembersOf(ZoneIndex zone) const {
    return zones_[zone];
  }

  // A hash of the partition and the member, to break ties differently for every partition.
  [[nodiscard]] uint64_t Scatter(uint32_t partition, MemberIndex member) const;

 private:
  std::vector<NodeId> ids_;
  std::vector<ZoneIndex> zone_of_;
  std::vector<std::vector<MemberIndex>> zones_;
};

// For each partition, its replicas in `previous` that are still members, in ring order.
[[nodiscard]] std::vector<std::vector<MemberIndex>> Survivors(const MemberTable& table,
                                                              const Ring& previous);

[[nodiscard]] std::vector<uint32_t> CountHeld(const MemberTable& table,
                                              std::span<const std::vector<MemberIndex>> lists);

}  // namespace kvd::ring

#include "server/ring/zone_rule.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::ring {
namespace {

// How many replicas of one partition fit in all zones, with at most `limit` per zone.
uint32_t Capacity(const MemberTable& table, uint32_t limit) {
  uint32_t capacity = 0;
  for (ZoneIndex zone = 0; zone < table.zones(); ++zone) {
    capacity += std::min(static_cast<uint32_t>(table.MembersOf(zone).size()), limit);
  }
  return capacity;
}

}  // namespace

ZoneRule::ZoneRule(const MemberTable& table, uint32_t replicas)
    : members_(table), replicas_(replicas) {
  KVD_CHECK_OP(>=, replicas, 1U);
  KVD_CHECK_OP(<=, replicas, table.size());
  uint32_t limit = 1;
  while (Capacity(table, limit) < replicas) ++limit;
  for (ZoneIndex zone = 0; zone < table.zones(); ++zone) {
    const auto size = static_cast<uint32_t>(table.MembersOf(zone).size());
    low_.push_back(std::min(size, limit - 1));
    high_.push_back(std::min(size, limit));
  }
  extras_ = replicas - Capacity(table, limit - 1);
}

uint32_t ZoneRule::ReplicasIn(ZoneIndex zone, std::span<const MemberIndex> placed) const {
  uint32_t replicas = 0;
  for (const MemberIndex member : placed) replicas += members_.ZoneOf(member) == zone ? 1 : 0;
  return replicas;
}

uint32_t ZoneRule::ExtrasUsed(std::span<const MemberIndex> placed) const {
  uint32_t used = 0;
  for (size_t i = 0; i < placed.size(); ++i) {
    const ZoneIndex zone = members_.ZoneOf(placed[i]);
    used += ReplicasIn(zone, placed.first(i)) >= low_[zone] ? 1 : 0;
  }
  return used;
}

uint32_t ZoneRule::Keepable(std::span<const MemberIndex> placed) const {
  uint32_t low = 0;
  uint32_t extra = 0;
  for (size_t i = 0; i < placed.size(); ++i) {
    const ZoneIndex zone = members_.ZoneOf(placed[i]);
    const uint32_t before = ReplicasIn(zone, placed.first(i));
    if (before < low_[zone]) {
      ++low;
    } else if (before < high_[zone]) {
      ++extra;
    }
  }
  return low + std::min(extra, extras_);
}

}  // namespace kvd::ring

#include "server/node/requests/request_base.h"

#include <algorithm>

#include "common/hash.h"

namespace kvd::node {
namespace {

constexpr uint64_t kBaseUnitMs = 128;
constexpr uint64_t kBaseTimeMask = (uint64_t{1} << 38U) - 1;

// The time in a base lies this far in the past. An owner refuses a base that is in its future, so
// this lets an owner whose clock is slightly behind accept a new base at once.
constexpr uint64_t kBaseAgeMs = 500;

uint64_t MarkOfCluster(const Uuid& cluster_id) {
  return uint64_t{1} << 62U | (Hash64(cluster_id.ToBytes()) >> 2U & ~kBaseTimeMask);
}

}  // namespace

uint64_t IssueBase(const Context& context, const Clocks& clocks) {
  const UnixMillis now = clocks.Median().value_or(0);
  if (now <= kBaseAgeMs) return 0;
  return MarkOfCluster(context.topology->cluster_id) |
         std::min((now - kBaseAgeMs) / kBaseUnitMs, kBaseTimeMask);
}

UnixMillis TimeOfBase(uint64_t base, const Uuid& cluster_id) {
  if ((base & ~kBaseTimeMask) != MarkOfCluster(cluster_id)) return 0;
  return (base & kBaseTimeMask) * kBaseUnitMs;
}

}  // namespace kvd::node

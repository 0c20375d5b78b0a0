#include "server/node/request_base.h"

#include <algorithm>
#include <iterator>

#include "common/hash.h"

namespace kvd::node {
namespace {

constexpr uint64_t kBaseUnitMs = 128;
constexpr uint64_t kBaseTimeMask = (uint64_t{1} << 38U) - 1;

// Owners whose clocks are behind by less can propose at once.
constexpr uint64_t kBaseAgeMs = 500;

// Of a timeline: 8 seconds, before the older half is thinned out.
constexpr size_t kMaxPoints = 64;

uint64_t MarkOfCluster(const Uuid& cluster_id) {
  return uint64_t{1} << 62U | (Hash64(cluster_id.ToBytes()) >> 2U & ~kBaseTimeMask);
}

}  // namespace

uint64_t IssueBase(const Context& context, const Clocks& clocks) {
  const UnixMillis now = clocks.Median().value_or(0);
  if (now <= kBaseAgeMs || !context.topology->Permits(Feature::kIssuedBase)) return 0;
  return MarkOfCluster(context.topology->cluster_id) |
         std::min((now - kBaseAgeMs) / kBaseUnitMs, kBaseTimeMask);
}

UnixMillis TimeOfBase(uint64_t base, const Uuid& cluster_id) {
  if ((base & ~kBaseTimeMask) != MarkOfCluster(cluster_id)) return 0;
  return (base & kBaseTimeMask) * kBaseUnitMs;
}

void Timeline::Add(UnixMillis time, Index index) {
  const size_t size = points_.size();
  if (size >= 2 && time < points_[size - 2].time + kBaseUnitMs) points_.pop_back();
  points_.push_back({time, index});
  if (points_.size() < kMaxPoints) return;
  for (size_t i = 1; i < kMaxPoints / 4; ++i) points_[i] = points_[2 * i];
  points_.erase(points_.begin() + kMaxPoints / 4, points_.begin() + kMaxPoints / 2);
}

Index Timeline::IndexBefore(UnixMillis time) const {
  const auto later = std::ranges::lower_bound(points_, time, {}, &Point::time);
  return later == points_.begin() ? 0 : std::prev(later)->index;
}

}  // namespace kvd::node

#include "server/node/replicas/timeline.h"

#include <algorithm>
#include <iterator>

namespace kvd::node {
namespace {

// When the timeline reaches this many points, every other point of its older half is dropped. At
// full resolution, this many points cover 8 seconds.
constexpr size_t kMaxPoints = 64;

// The minimum age of Landmark(). A client uses one base time for 10 s, and may retry for 5 s more.
constexpr UnixMillis kLandmarkAgeMs = 16'000;

}  // namespace

void Timeline::Add(LogTime applied) {
  const size_t size = points_.size();
  if (size >= 1 && applied.index <= points_.back().index) return;
  if (size >= 2 && applied.time < points_[size - 2].time + kResolutionMs) points_.pop_back();
  points_.push_back(applied);
  ThinOut();
}

void Timeline::Insert(LogTime landmark) {
  const auto later = std::ranges::lower_bound(points_, landmark.index, {}, &LogTime::index);
  if (later != points_.end() && (later->index == landmark.index || later->time < landmark.time))
    return;
  if (later != points_.begin() && std::prev(later)->time > landmark.time) return;
  points_.insert(later, landmark);
  ThinOut();
}

void Timeline::ThinOut() {
  if (points_.size() < kMaxPoints) return;
  for (size_t i = 1; i < kMaxPoints / 4; ++i) points_[i] = points_[2 * i];
  points_.erase(points_.begin() + kMaxPoints / 4, points_.begin() + kMaxPoints / 2);
}

Index Timeline::IndexBefore(UnixMillis time) const {
  const auto later = std::ranges::lower_bound(points_, time, {}, &LogTime::time);
  return later == points_.begin() ? 0 : std::prev(later)->index;
}

LogTime Timeline::Landmark(UnixMillis now) const {
  if (points_.empty()) return {};
  const UnixMillis latest = std::max({now, points_.back().time, kLandmarkAgeMs});
  const auto later = std::ranges::lower_bound(points_, latest - kLandmarkAgeMs, {}, &LogTime::time);
  return later == points_.begin() ? *later : *std::prev(later);
}

}  // namespace kvd::node

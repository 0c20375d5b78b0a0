#include "server/node/cluster/job_watch.h"

#include <algorithm>

namespace kvd::node {
namespace {

using std::chrono::milliseconds;

// Smaller jobs get no time estimate: per-replica overhead dominates, not the byte rate.
constexpr uint64_t kMinBytesForEstimate = uint64_t{16} << 20U;

// Caps the estimate of a job's remaining time, so that implausible reports cause no overflow.
constexpr uint64_t kLongestMs = uint64_t{365} * 24 * 3600 * 1000;

}  // namespace

void JobWatch::Look(topology::JobId job, uint64_t bytes_left, Instant now) {
  Watched& watched = watched_.try_emplace(job, Watched{.since = now}).first->second;
  watched.most_left = std::max(watched.most_left, bytes_left);
  watched.left = bytes_left;
  watched.meter.Record(bytes_left, now);
}

JobWatch::Pace JobWatch::PaceOf(topology::JobId job, Instant now) const {
  const auto it = watched_.find(job);
  if (it == watched_.end()) return {};
  const Watched& watched = it->second;
  Pace pace{.bytes_total = watched.most_left, .age = now - watched.since, .left = std::nullopt};
  pace.bytes_per_second = watched.meter.BytesPerSecond();
  if (pace.bytes_per_second == 0 || pace.bytes_total < kMinBytesForEstimate) return pace;
  const uint64_t left_s = watched.left / pace.bytes_per_second;
  pace.left = milliseconds(
      left_s >= kLongestMs / 1000 ? kLongestMs : watched.left * 1000 / pace.bytes_per_second);
  return pace;
}

void JobWatch::Retain(const topology::Topology& topology) {
  std::erase_if(watched_, [&](const auto& each) {
    const topology::Job* job = topology.FindJob(each.first);
    return job == nullptr || job->HasEnded();
  });
}

}  // namespace kvd::node

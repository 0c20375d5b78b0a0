// Estimates the speed of jobs from periodic samples of their remaining bytes.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/clock.h"
#include "server/node/core/progress_meter.h"
#include "server/topology/topology.h"

namespace kvd::node {

class JobWatch {
 public:
  struct Pace {
    uint64_t bytes_total = 0;       // The job's size: the highest `bytes_left` sampled.
    uint64_t bytes_per_second = 0;  // The transfer rate over about the last 10 s.
    Duration age{};                 // Time since the first sample.
    std::optional<Duration> left;   // Estimated remaining time; nullopt: no estimate.
  };

  // Records a sample: `job` still has `bytes_left` bytes to transfer.
  void Look(topology::JobId job, uint64_t bytes_left, Instant now);

  // Returns the size, speed and remaining time of `job`; zeros if it has no samples.
  [[nodiscard]] Pace PaceOf(topology::JobId job, Instant now) const;

  // Forgets all jobs except those that are still running in `topology`.
  void Retain(const topology::Topology& topology);

 private:
  struct Watched {
    Instant since;
    uint64_t most_left = 0;
    uint64_t left = 0;
    ProgressMeter meter = {};
  };

  std::map<topology::JobId, Watched> watched_;
};

}  // namespace kvd::node

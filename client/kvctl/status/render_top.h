// Renders the activity of a cluster between two samples. Writes are counted by the growth of the
// partitions' logs. Reads and latencies come from the nodes that received the requests.
//
// Pure. Threading: no shared state.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/health/health.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

// The state and counters of the cluster at one poll. All times come from the same stopwatch.
struct Sample {
  struct TrafficAt {
    client::Traffic traffic;
    Duration at{};
  };

  client::ClusterStatus status;
  // In `ring`, the field `base` of each partition is its Raft log index, or 0 if that is unknown.
  client::Ring ring;
  Duration at{};                               // When status and ring were fetched.
  std::map<std::string, TrafficAt> traffic{};  // Request counters of each node that answered.
  std::optional<Crowding> crowding{};
  std::vector<client::Job> jobs{};  // Fetched only if replicas lag, which a job may explain.
};

// Renders the cluster, its nodes and the most written partitions, with rates between the samples.
// REQUIRES: `now` is later than `before`.
[[nodiscard]] std::string RenderTop(const Sample& before, const Sample& now, bool colour,
                                    size_t columns = kAnyWidth);
[[nodiscard]] std::string TopJson(const Sample& before, const Sample& now);

}  // namespace kvd::kvctl

// What a cluster is doing, from two looks at it. Writes are counted by the logs of the partitions,
// which grow by one entry with each; reads, and how long both took, by the nodes that clients
// asked.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/answers.h"
#include "client/kvctl/status/crowding.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

// Times are those of one stopwatch.
struct Sample {
  struct TrafficAt {
    client::Traffic traffic;
    Duration at{};
  };

  client::ClusterStatus status;
  client::Ring ring;  // The base of a partition is how far it was; 0: nobody asked knows.
  Duration at{};      // Of the status and the ring.
  std::map<std::string, TrafficAt> traffic{};  // By node, of those that told.
  std::optional<Crowding> crowding{};
};

// The cluster, its nodes and the partitions that are written most. Rates are those between the two.
// REQUIRES: `now` is later than `before`.
[[nodiscard]] std::string RenderTop(const Sample& before, const Sample& now, bool colour,
                                    size_t columns = kAnyWidth);
[[nodiscard]] std::string TopJson(const Sample& before, const Sample& now);

}  // namespace kvd::kvctl

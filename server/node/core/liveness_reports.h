// Liveness reports are what members tell the leader of the system group when it asks, beside the
// reports of the groups they lead. Together they say for how long a majority of the system group's
// voters has not heard a node.
//
// Pure. Threading: LivenessReports is confined to its owner.
#pragma once

#include <map>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/topology/silence.h"
#include "server/topology/topology.h"

namespace kvd::node {

struct LivenessReport {
  Term asked_in = 0;                       // The term of the leader that asked.
  std::map<NodeId, Duration> silent;       // Whom the sender does not hear, and since when.
  topology::Disk disk;                     // Its own.
  uint32_t feature_level = kFeatureLevel;  // That it knows: its frame's envelope says it.

  friend bool operator==(const LivenessReport&, const LivenessReport&) = default;
};

class LivenessReports {
 public:
  void Take(NodeId from, LivenessReport report, Instant now);

  // Whether `node` has reported at all, however long ago.
  [[nodiscard]] bool HasTold(NodeId node) const { return told_.contains(node); }

  // What a majority of `voters` agrees on about the members of `topology`. A voter that was not
  // heard lately agrees to nothing.
  [[nodiscard]] topology::Silences Agreed(const topology::Topology& topology,
                                          const std::vector<NodeId>& voters, Instant now) const;

  // As they told last.
  [[nodiscard]] std::map<NodeId, topology::Disk> disks() const;
  [[nodiscard]] std::map<NodeId, uint32_t> feature_levels() const;

 private:
  struct Told {
    LivenessReport report;
    Instant at;
  };

  std::map<NodeId, Told> told_;
};

}  // namespace kvd::node

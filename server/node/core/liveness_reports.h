// The system group's leader polls the members, and each replies with a liveness report: which nodes
// it has not heard, and for how long. From these reports the leader learns how long a node has been
// silent to a majority of the system group's voters.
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
  Term asked_in = 0;                       // The term of the leader that polled.
  std::map<NodeId, Duration> silent;       // The nodes that the sender suspects, and for how long.
  topology::Disk disk;                     // The capacity and usage of the sender's disk.
  uint32_t feature_level = kFeatureLevel;  // The feature level that the sender supports.

  friend bool operator==(const LivenessReport&, const LivenessReport&) = default;
};

class LivenessReports {
 public:
  void Take(NodeId from, LivenessReport report, Instant now);
  void KeepOnly(const topology::Topology& topology) {
    std::erase_if(told_, [&](const auto& each) { return topology.Find(each.first) == nullptr; });
  }

  [[nodiscard]] bool HasReported(NodeId node) const { return told_.contains(node); }

  // How long each member of `topology` has been silent to a majority of `voters`. A voter without a
  // recent report counts as hearing every member.
  [[nodiscard]] topology::Silences Agreed(const topology::Topology& topology,
                                          const std::vector<NodeId>& voters, Instant now) const;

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

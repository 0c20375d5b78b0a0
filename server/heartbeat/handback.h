// Decides when a recovered node may own partitions again. Ownership moves away at once but returns
// slowly, so that a flapping node does not make its partitions flap. After a suspicion a node must
// stay healthy for a while, and twice as long after each further suspicion.
//
// Pure: driven by the failure detector's changes and by `now`. Threading: confined to the shard
// that runs the node's heartbeats.
#pragma once

#include <map>
#include <optional>

#include "server/heartbeat/failure_detector.h"

namespace kvd::heartbeat {

class Handback {
 public:
  // A node waits `first` after its first suspicion and twice the last wait after each further one,
  // up to `longest`. The wait is reset once the node has stayed healthy for `longest`.
  struct Options {
    Duration first = std::chrono::seconds(10);
    Duration longest = std::chrono::minutes(10);  // The longest wait; at least `first`.
  };

  explicit Handback(Options options);

  // Records that a peer became suspected or healthy. Reporting the same change again has no effect.
  void Observe(const HealthChange& change, Instant now);

  void Forget(NodeId peer);

  // The earliest instant at which `peer` may own partitions again if it stays healthy.
  // Instant::min() if it was never suspected, and Instant::max() while it is suspected.
  [[nodiscard]] Instant MayOwnAt(NodeId peer) const;

 private:
  struct Record {
    Duration wait{};
    std::optional<Instant> healthy_since = std::nullopt;  // nullopt while the peer is suspected.
  };

  Options options_;
  std::map<NodeId, Record> records_;  // One record per peer that was ever suspected.
};

}  // namespace kvd::heartbeat

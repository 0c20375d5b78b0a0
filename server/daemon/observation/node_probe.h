// Queries the state of the node's shards, with a timeout. A hanging node must not block the threads
// that try to detect the hang.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "server/node/core/counts.h"
#include "server/node/core/view.h"
#include "server/node/node.h"
#include "server/topology/topology.h"

namespace kvd::daemon {

// The state of a node, or of one of its shards, at one moment.
struct NodeFacts {
  node::ClusterView view;

  // The number of partitions that should have a replica on a node that this node considers down.
  uint32_t under_replicated = 0;
  node::Counts counts = {};
  std::map<std::pair<topology::JobKind, topology::JobState>, uint32_t> jobs = {};  // Active jobs.

  // How long ago the thread of the Redis port last ran. This is unset if the node has no such port.
  std::optional<Duration> redis_silence = {};
};

// Returns the state of a shard and its partitions. Must run on that shard.
[[nodiscard]] NodeFacts FactsOf(const node::Node& shard, Instant now);

// Merges the facts of all shards, given in shard order. Returns nullopt if any are missing.
[[nodiscard]] std::optional<NodeFacts> Together(
    const std::vector<std::optional<NodeFacts>>& shards);

// Threading: confined to the querying thread. Answers may arrive on any thread.
class NodeProbe {
 public:
  using Answer = std::function<void(NodeFacts)>;

  // Asks `shard` for its facts. It calls the Answer at most once: immediately, later, or never.
  using Ask = std::function<void(uint32_t shard, Answer)>;

  NodeProbe(uint32_t shards, Ask ask, Duration timeout = std::chrono::seconds(1))
      : ask_(std::move(ask)), timeout_(timeout), owed_(shards) {}

  // Returns the facts of each shard; nullopt for a shard that did not respond within the timeout. A
  // shard with an outstanding query is not queried again, and the original deadline applies. Only
  // the first call therefore waits for a stuck node.
  [[nodiscard]] std::vector<std::optional<NodeFacts>> Facts();

  [[nodiscard]] Duration timeout() const { return timeout_; }

 private:
  struct Question;

  void AskIfNothingIsOwed(uint32_t shard);
  [[nodiscard]] std::optional<NodeFacts> Await(uint32_t shard);

  const Ask ask_;
  const Duration timeout_;
  std::vector<std::shared_ptr<Question>> owed_;  // The outstanding query of each shard.
};

}  // namespace kvd::daemon

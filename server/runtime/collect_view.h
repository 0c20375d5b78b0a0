// Collects a node's view of the cluster from all its shards, starting with the first shard, and
// merges the views.
//
// Threading: thread-safe.
#pragma once

#include <optional>

#include "absl/functional/any_invocable.h"
#include "server/node/core/view.h"
#include "server/runtime/runtime.h"

namespace kvd::runtime {

struct CollectedView {
  node::ClusterView cluster;
  std::optional<node::RingView> ring = {};  // Set if requested and the cluster is founded.
};

// Calls `done` once, on any thread, possibly the caller's. It gets nullopt if a mailbox is full or
// the node is stopping. `with_ring`: also collect the ring.
void CollectView(Runtime& runtime, bool with_ring,
                 absl::AnyInvocable<void(std::optional<CollectedView>)> done);

}  // namespace kvd::runtime

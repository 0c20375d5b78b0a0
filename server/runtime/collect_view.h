// Asks all shards for what a node shows of the cluster, one after another, and merges their
// answers. The first shard answers first.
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
  std::optional<node::RingView> ring = {};  // If it was asked for, and the cluster is founded.
};

// Calls `done` once, on any thread, this one included; with nullopt if a mailbox is full or the
// node stops. `with_ring`: the ring is asked for, too.
void CollectView(Runtime& runtime, bool with_ring,
                 absl::AnyInvocable<void(std::optional<CollectedView>)> done);

}  // namespace kvd::runtime

// Which nodes are up but still lack data, and how far they have come.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "client/answers.h"

namespace kvd::kvctl {

// Whether `node` is up, and lacks more than the writes that are in flight.
[[nodiscard]] bool IsCatchingUp(const client::NodeStatus& node,
                                const client::ClusterStatus& status);

// At the present rate, and at most a year. nullopt if the node makes no progress.
[[nodiscard]] std::optional<Duration> TimeToCatchUp(const client::NodeLoad& load);

// "n3 has yet to get 2 snapshots, 1 GiB in all, at 16 MiB/s: 1m04s left".
// REQUIRES: IsCatchingUp().
[[nodiscard]] std::string DescribeCatchUp(const client::NodeStatus& node);

// Returns `ring` with the nodes that catch up marked as suspect, so that no majority counts them.
[[nodiscard]] client::Ring WithoutLaggingNodes(client::Ring ring,
                                               const client::ClusterStatus& status);

}  // namespace kvd::kvctl

// The remaining fault tolerance of a cluster: which partitions have a majority, what one more
// failure would stop, and which nodes took over from a lost one. It is computed from the ring;
// while a job moves replicas, the actual placement may differ.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "client/answers.h"
#include "client/change.h"

namespace kvd::kvctl {

struct Outlook {
  uint32_t partitions = 0;

  // The node whose failure would cost the most partitions their majority, and their number.
  // `weakest` is empty if no single failure would cost any partition its majority.
  std::string weakest{};
  uint32_t stopped_with_it = 0;
  bool any_stops_as_much = false;  // Whether losing any other live node would stop as many.
};

// Marks the running nodes whose replicas are not complete as suspect, so that no majority counts
// them.
[[nodiscard]] client::Ring WithoutIncompleteNodes(client::Ring ring,
                                                  const client::ClusterStatus& status);

[[nodiscard]] Outlook LookAhead(const client::Ring& ring);

// "n1 and n2 own its 85 partitions", of those that prefer `node` as their owner. May be empty.
[[nodiscard]] std::string DescribeTakeover(const client::Ring& ring, std::string_view node);

// Whether the nodes that are not down can hold all replicas of each key.
[[nodiscard]] bool CanDoWithoutTheDown(const client::Ring& ring);

// Finds an unfinished job that creates missing replicas; null if there is none. The ring already
// lists those replicas, so LookAhead() is too optimistic until the job is done. A job that only
// moves replicas does not count, because it keeps the old ones until the new ones exist.
[[nodiscard]] const client::Job* FindGrowth(std::span<const client::Job> jobs, uint64_t nodes,
                                            uint32_t replication);

// Whether a job raises the number of replicas. The ring then lists replicas that do not exist yet.
[[nodiscard]] bool IsRaisingReplicas(std::span<const client::Job> jobs);

}  // namespace kvd::kvctl

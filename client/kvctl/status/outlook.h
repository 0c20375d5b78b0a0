// What a cluster still bears: which partitions have enough replicas up to be served, what the
// failure of one more node would stop, and who could take over what a lost node held. As the ring
// places the replicas; while a job moves them a partition may have others.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/change.h"

namespace kvd::kvctl {

struct Outlook {
  uint32_t partitions = 0;
  uint32_t served = 0;  // With a majority of their replicas up.

  // The node whose failure would stop the most of those; empty: any one node may fail.
  std::string weakest{};
  uint32_t stopped_with_it = 0;
  bool any_stops_as_much = false;  // So would the failure of any other node that is up.
};

[[nodiscard]] Outlook LookAhead(const client::Ring& ring);

// What a node that is not up would own, and who owns it instead, in order of the ring's nodes.
struct Takeover {
  uint32_t partitions = 0;
  std::vector<std::string> successors;
};
[[nodiscard]] Takeover TakeoverOf(const client::Ring& ring, std::string_view node);

// Whether the nodes that are up are enough for all replicas of each key.
[[nodiscard]] bool CanDoWithoutTheDown(const client::Ring& ring);

// The job under way that makes replicas which the ring counts as if they were there: until it is
// done, less can fail than LookAhead() says. null: there is none. A job that only moves replicas
// keeps the old ones until the new ones are there.
[[nodiscard]] const client::Job* FindGrowth(std::span<const client::Job> jobs, uint64_t nodes,
                                            uint32_t replication);

}  // namespace kvd::kvctl

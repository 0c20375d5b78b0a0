// Whether a node is whole, as far as it can tell without asking another one: if every node is, the
// next one of a rolling restart may be stopped, and where there are three replicas of everything
// the next disk may be replaced.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/node/core/view.h"

namespace kvd::node {

struct Check {
  std::string_view name;
  std::string wrong = {};  // Why it fails; empty: it does not.
};

// What `view` says of the node whose it is:
//   member     founded, or has joined and arrived, as the leader of the system group has it
//   serving    not draining
//   replicas   every replica that it should have is here, and votes: by the ring, and in the system
//              group
//   owners     every replica here has an owner within reach
//   caught_up  as far as those owners say, the replicas here lack nothing but what is underway,
//              and need no snapshot
//   links      no two nodes that are up are cut apart: without a third, they would be no majority
//   disk       takes writes in time: a majority that counts on this node would wait
//   data       no damage was found in it
// That another node is down is for that one to say, which does not answer.
[[nodiscard]] std::vector<Check> CheckReadiness(const ClusterView& view);

}  // namespace kvd::node

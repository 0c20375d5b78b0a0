// Lists the nodes that a node calls while it looks for its cluster: the nodes in its cluster file,
// the --join addresses, and the members of a topology that it has seen.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "server/topology/topology.h"

namespace kvd::topology {

// A node and its presumed address. `name` is empty if only the address is known.
struct Peer {
  std::string name;
  std::string peer_address;
  std::string address{};  // The client address from the cluster file, if any. For display only.

  friend bool operator==(const Peer&, const Peer&) = default;
};

// A node to which Hello (the discovery RPC) is sent. `label` is the peer's name, or its address if
// the name is unknown or is used by an earlier addressee.
struct Addressee {
  std::string label;
  Peer peer;

  friend bool operator==(const Addressee&, const Addressee&) = default;
};

// Returns the peers in `known`, then the members of `seen` other than `self`, without duplicates.
// `seen` may be null.
[[nodiscard]] std::vector<Addressee> AddresseesOf(const std::vector<Peer>& known,
                                                  const Topology* seen, const Uuid& self);

}  // namespace kvd::topology

// Lists the nodes that a node calls while it looks for its cluster: those that its file lists,
// addresses that it was told, and the members of a topology that it has seen.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <vector>

#include "server/topology/topology.h"

namespace kvd::topology {

// A node and where it may be. `name` is empty for an address of which no more is known.
struct Peer {
  std::string name;
  std::string peer_address;
  std::string address{};  // For clients, if the cluster file has it. It is only shown.

  friend bool operator==(const Peer&, const Peer&) = default;
};

// As Hello calls name it: by its name, or by its address, if it has no name or is not the first of
// its name.
struct Addressee {
  std::string label;
  Peer peer;

  friend bool operator==(const Addressee&, const Addressee&) = default;
};

// Those of `known` first, in order, then the members of `seen`, if any, but `self`. One per address
// and name.
[[nodiscard]] std::vector<Addressee> AddresseesOf(const std::vector<Peer>& known,
                                                  const Topology* seen, const Uuid& self);

}  // namespace kvd::topology

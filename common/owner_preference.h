// Where an operator wants the owners of partitions: on one node, in one zone, or spread evenly.
//
// Pure values.
#pragma once

#include <string>

namespace kvd {

// At most one field is set. It holds a name, so it outlasts a node that returns with an empty disk.
struct OwnerPreference {
  std::string node = {};
  std::string zone = {};

  [[nodiscard]] bool is_set() const { return !node.empty() || !zone.empty(); }

  // `candidate` has a `name` and a `zone`.
  template <typename Node>
  [[nodiscard]] bool Matches(const Node& candidate) const {
    return zone.empty() ? is_set() && candidate.name == node : candidate.zone == zone;
  }

  // "node n1", "zone east" or "none".
  [[nodiscard]] std::string ToString() const {
    if (!is_set()) return "none";
    return zone.empty() ? "node " + node : "zone " + zone;
  }

  friend bool operator==(const OwnerPreference&, const OwnerPreference&) = default;
};

}  // namespace kvd

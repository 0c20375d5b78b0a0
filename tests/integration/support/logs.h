// What nodes log.
#pragma once

#include <string>

#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {

// Waits until the node has logged `text`; false if it never does.
[[nodiscard]] inline bool Logs(const Cluster& cluster, int node, const std::string& text) {
  return Eventually([&] { return cluster.log(node).find(text) != std::string::npos; });
}

}  // namespace kvd::testing

// Adds up which keys and clients keep the nodes busy, and shows the sum.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// The rows with the most accesses come first.
[[nodiscard]] client::Activity SumOfActivities(std::span<const client::Activity> nodes);

struct ActivityView {
  bool keys = false;
  bool clients = false;
  bool by_bytes = false;
  size_t rows = 10;
};

[[nodiscard]] std::string RenderActivity(const ClusterActivity& activity, const ActivityView& view,
                                         bool colour, size_t columns);
[[nodiscard]] std::string ActivityJson(const ClusterActivity& activity, const ActivityView& view);

}  // namespace kvd::kvctl

// Adds up which keys and clients keep the nodes busy, and shows the sum.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "client/activity.h"

namespace kvd::kvctl {

struct ClusterActivity {
  client::Activity sum{};
  std::map<std::string, std::string> missing{};  // The nodes that are not in it, and why.
  std::map<std::string, client::Activity::Cache> caches{};                   // By node.
  std::map<std::string, client::Activity::ExpiringCertificates> expiring{};  // Likewise.
  std::map<std::string, double> accesses{};                                  // Likewise.
};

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

// A sentence on the busiest key of `sum`; nullopt unless it is hot.
[[nodiscard]] std::optional<std::string> DescribeHotKey(const client::Activity& sum);

}  // namespace kvd::kvctl

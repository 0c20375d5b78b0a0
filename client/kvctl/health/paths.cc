#include "client/kvctl/health/paths.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "common/text.h"

namespace kvd::kvctl {
namespace {

// What the members have said in a test, by the names of the nodes.
struct PathEvidence {
  std::set<std::string_view> testers;
  std::set<std::pair<std::string_view, std::string_view>> proven;  // In both orders.
  std::set<std::string_view> not_running;  // Their silence would not be a fault of the path.

  void Add(const client::ClusterStatus& view) {
    if (view.checks_paths) testers.insert(view.answered_by);
    for (const client::NodeStatus& node : view.nodes) {
      if (!Reports(node) || node.load->disk_stalled) not_running.insert(node.name);
      if (!node.large_ago) continue;
      proven.emplace(view.answered_by, node.name);
      proven.emplace(node.name, view.answered_by);
    }
  }
};

// How long a small message on a new connection took to reach `node`; nullopt if none has.
std::optional<Duration> TimeToGreet(const PathTest& test, const std::string& node) {
  for (const Probe& probe : test.probes) {
    if (probe.answer && probe.answer->node == node) return probe.took;
  }
  return std::nullopt;
}

}  // namespace

std::vector<UnprovenPath> FindUnprovenPaths(const client::ClusterStatus& status,
                                            const PathTest& test) {
  PathEvidence evidence;
  for (const client::ClusterStatus* view : test.views()) evidence.Add(*view);
  std::vector<std::string> running;
  for (const client::NodeStatus& node : status.nodes) {
    if (!Reports(node) || node.load->disk_stalled) continue;
    if (!evidence.not_running.contains(node.name)) running.push_back(node.name);
  }
  std::vector<UnprovenPath> unproven;
  for (auto first = running.begin(); first != running.end(); ++first) {
    for (auto second = first + 1; second != running.end(); ++second) {
      if (evidence.proven.contains({*first, *second})) continue;
      const bool is_tested =
          evidence.testers.contains(*first) || evidence.testers.contains(*second);
      unproven.push_back({*first, *second, is_tested});
    }
  }
  return unproven;
}

// The way between two nodes is hardly longer than the way through this machine, and a large message
// needs less than three times the round trips of a small one.
PathFault FaultOf(const UnprovenPath& path, const PathTest& test) {
  const auto to_first = TimeToGreet(test, path.first);
  const auto to_second = TimeToGreet(test, path.second);
  if (!path.is_tested || !to_first || !to_second ||
      test.waited < std::max(kPathTestPatience, 3 * (*to_first + *to_second))) {
    return PathFault::kUndecided;
  }
  const bool accept =
      test.open_peer_ports.contains(path.first) && test.open_peer_ports.contains(path.second);
  return accept ? PathFault::kLargePackets : PathFault::kBlocked;
}

std::string PathListText(const std::vector<UnprovenPath>& paths) {
  constexpr size_t kNamed = 3;
  std::string text;
  for (size_t i = 0; i < std::min(paths.size(), kNamed); ++i) {
    text += fmt::format("{}between {} and {}", i > 0 ? ", " : "", paths[i].first, paths[i].second);
  }
  if (paths.size() > kNamed) text += ", and on " + Plural(paths.size() - kNamed, "other path");
  return text;
}

}  // namespace kvd::kvctl

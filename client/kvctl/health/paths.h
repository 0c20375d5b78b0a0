// Judges a test of the paths between members for large messages. A node exchanges a large request
// and a large response with each peer, so the word of either end proves both directions.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/health/survey.h"
#include "common/clock.h"

namespace kvd::kvctl {

// How long a test goes on after the last path has passed.
inline constexpr Duration kPathTestPatience = std::chrono::seconds(2);

struct UnprovenPath {
  std::string first;  // The names of the two ends, in the order of the status.
  std::string second;
  bool is_tested = false;  // False if kvctl could ask neither end.
};

// The pairs of running members between which no large message has passed in `test`. All pairs
// count, because any two members may be voters of the system group.
[[nodiscard]] std::vector<UnprovenPath> FindUnprovenPaths(const client::ClusterStatus& status,
                                                          const PathTest& test);

enum class PathFault : uint8_t {
  kUndecided,     // The path may only be slow, or the nodes busy.
  kBlocked,       // It loses large packets or new connections, and kvctl cannot tell which.
  kLargePackets,  // Both ends also accept a new connection from kvctl at their peer ports.
};

// A path is at fault only if both ends have answered a small message on a new connection, in a
// fraction of the time that the large one has had.
[[nodiscard]] PathFault FaultOf(const UnprovenPath& path, const PathTest& test);

// "between n1 and n2, between n1 and n3, and on 4 other paths". REQUIRES: `paths` is not empty.
[[nodiscard]] std::string PathListText(const std::vector<UnprovenPath>& paths);

}  // namespace kvd::kvctl

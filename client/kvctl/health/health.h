// Assesses a cluster: what is wrong, what that means for clients, and what to do next.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

struct Problem {
  std::string node;     // Empty if the problem concerns the whole cluster.
  std::string message;  // "n3 is unreachable for 4m12s (connection refused); ..."
};

struct Health {
  enum class State : uint8_t { kHealthy, kFounding, kDegraded };

  State state = State::kHealthy;
  size_t nodes_up = 0;
  uint64_t partitions_unavailable = 0;  // The number of partitions without an owner (leader).
  std::vector<Problem> problems;
  std::vector<std::string> meaning;  // Consequences for keys, now or after a further failure.
  std::vector<std::string> next;
};

// Healthy means: the cluster is founded, every node is up with disk space and undamaged data, all
// nodes reach each other, and every partition has an owner and all its replicas, voting and caught
// up. With a ring, the result also names the new owners and the effect of one more failure.
[[nodiscard]] Health CheckHealth(const Survey& survey);
[[nodiscard]] inline Health CheckHealth(const client::ClusterStatus& status) {
  return CheckHealth(Survey{.status = status});
}

// Whether the answering node is no member of its cluster, and knows that the cluster exists.
[[nodiscard]] bool AwaitsAdmission(const client::ClusterStatus& status);

// Finds nodes that are up and differ in their access rules or Redis users, or whose last reload
// failed. CheckHealth() leaves these out: such a cluster is ready, and a rolling restart with a new
// cluster file must be able to go on.
[[nodiscard]] Health CheckSettings(const client::ClusterStatus& status);

// CheckHealth() and CheckSettings() together, with advice.h: what every command displays.
[[nodiscard]] Health DisplayedHealth(const Survey& survey);

// The next step for a node that cannot read some of its data.
[[nodiscard]] std::string AdviceOnDamage(const std::string& node, uint32_t replication);

// What is too slow at a node with `disk_stalled`.
[[nodiscard]] std::string StallCause(const client::NodeLoad& load);

[[nodiscard]] bool IsDiskLow(const client::NodeLoad& load);

[[nodiscard]] std::string_view HealthName(Health::State state);

}  // namespace kvd::kvctl

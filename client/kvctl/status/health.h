// Judges the state of a cluster: what is wrong, what that means for those who use it, and what to
// do next.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/change.h"

namespace kvd::kvctl {

struct Problem {
  std::string node;     // Empty: of the cluster as a whole.
  std::string message;  // "n3 is unreachable for 4m12s (connection refused); ..."
};

struct Health {
  enum class State : uint8_t { kHealthy, kFounding, kDegraded };

  State state = State::kHealthy;
  size_t nodes_up = 0;
  uint64_t partitions_unavailable = 0;  // Without an owner.
  std::vector<Problem> problems;
  std::vector<std::string> meaning;  // For keys; also what should surprise nobody later.
  std::vector<std::string> next;
};

// Healthy means founded, every node up with room on its disk and sound data, no link cut, and every
// partition owned, with all the replicas that there should be, each with a vote and caught up. With
// the `ring` it also says who took over, and what one more failure would do; null: it is not known.
// Who is lost and already dealt with by one of the `jobs` needs nobody's hand.
[[nodiscard]] Health JudgeHealth(const client::ClusterStatus& status,
                                 const client::Ring* ring = nullptr,
                                 std::span<const client::Job> jobs = {});

// Little of the disk is free: somebody should see to it before it is full.
[[nodiscard]] bool IsDiskLow(const client::NodeLoad& load);

// "healthy", "founding", "degraded".
[[nodiscard]] std::string_view HealthName(Health::State state);

}  // namespace kvd::kvctl

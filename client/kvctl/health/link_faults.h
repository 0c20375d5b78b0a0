// Finds out who cannot reach whom, and why, from what each node of a survey says about the others.
// It covers the nodes that run, and those whose failure shows a fault of the network.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

struct LinkFault {
  std::string node;  // The one that is not reached.
  std::string what;  // "n1 and n2 cannot reach n3 at 10.0.0.3:7401 (connection refused)"
  std::string next;
};

// One fault for each node and reason. A failure that only follows from that of the opposite
// direction is left out.
[[nodiscard]] std::vector<LinkFault> FindLinkFaults(const Survey& survey);

// What a NodeStatus::silent_reason proves: that some process listens at the peer address, or that
// no packet was sent to it.
[[nodiscard]] bool ProvesListener(std::string_view reason);
[[nodiscard]] bool ProvesNoPath(std::string_view reason);

}  // namespace kvd::kvctl

// The only place where kvctl decides by a text that a node has sent. The protocol has no codes
// for these facts. Nodes write the texts from the constants of common/link_failure.h and
// common/phrases.h, so that a better message cannot change the advice.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/error.h"
#include "client/kvctl/health/survey.h"

namespace kvd::kvctl {

// What a NodeStatus::silent_reason tells.
struct LinkFailure {
  // That some process listens at the peer address, or that no packet was sent to it.
  enum class Proof : uint8_t { kNothing, kListener, kNoPath };

  std::string_view reason;
  Proof proof;
  int rank;                 // Of the two directions of a link, the higher rank explains the other.
  std::string_view advice;  // A format with {from}, {to}, {address}, {host} and {log}.
  bool is_one_way = false;  // The other direction is known to work.
};
[[nodiscard]] const LinkFailure& LinkFailureOf(std::string_view silent_reason);

// Whether the node runs but for one shard. It soon reads no link, and then seems to be cut off.
[[nodiscard]] bool HasStuckShard(const Survey& survey, const client::NodeStatus& node);

[[nodiscard]] bool WaitsForDamagedNode(const client::Job& job, const std::string& node);
[[nodiscard]] bool SaysNothingCanChange(const client::Error& error);

// Removes the address from an error message, for a report that names the address already.
[[nodiscard]] std::string WithoutAddress(const std::string& message, const std::string& address);

}  // namespace kvd::kvctl

// Keeps what an old access policy has allowed from taking effect. Only the asked node knows the
// client, and it may have been down or cut off during a change. Writes and changes of the cluster
// therefore carry the revision that has allowed them. A node with a newer one refuses them for the
// moment, and the client's next attempt is judged anew.
//
// Pure functions.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/refusal.h"
#include "server/topology/topology.h"

namespace kvd::node {

[[nodiscard]] inline bool IsFenced(uint32_t access_revision, const topology::Topology& topology) {
  return access_revision != 0 && access_revision < topology.access.revision;
}

// OVERLOADED is what the clients of all releases retry.
[[nodiscard]] inline Refusal AccessChanged() {
  return {.reason = Reason::kOverloaded,
          .message =
              "the access rules have changed since the request was accepted; not done, try "
              "again in 20 ms",
          .retry_after = std::chrono::milliseconds(20)};
}

[[nodiscard]] inline Refusal AccessNeedsMutualTls() {
  return {.reason = Reason::kUnauthenticated,
          .message =
              "access is managed only with tls.mode: mutual, since without it nobody has an "
              "identity; see kvctl help cert"};
}

}  // namespace kvd::node

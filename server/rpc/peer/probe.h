// Checks with a plain connect() whether a process listens at an address. Unlike gRPC's reconnects,
// probes have no minimum backoff.
//
// Threading: thread-safe; blocks for up to `timeout` per address.
#pragma once

#include <functional>
#include <vector>

#include "common/clock.h"
#include "common/machine/host.h"

namespace kvd::rpc {

enum class ProbeResult : uint8_t {
  kConnected,
  kRefused,      // The host is up, but no process listens on the port.
  kNoRoute,      // This machine has no route to the host, or forbids the connection.
  kUnreachable,  // The host does not answer.
};

// Probes the addresses of one host. Returns kConnected if any address connects, else kRefused if
// any refuses, and kNoRoute only if that holds for all. `is_over` is polled, and cancels the probe
// by returning true.
[[nodiscard]] ProbeResult ProbeAddresses(const std::vector<machine::SocketAddress>& addresses,
                                         Duration timeout, const std::function<bool()>& is_over);

}  // namespace kvd::rpc

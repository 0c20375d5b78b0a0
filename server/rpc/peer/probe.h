// A plain connect(): tells at once whether a process listens at an address. gRPC's own reconnecting
// has a minimum pause, this has none.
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
  kRefused,      // The host is there, and nobody listens.
  kUnreachable,  // No answer in time, no route.
};

// Of one host: it is connected if it is at one of them, else refused if it is by one. `is_over`,
// asked now and then: nobody needs the answer any more.
[[nodiscard]] ProbeResult ProbeAddresses(const std::vector<machine::SocketAddress>& addresses,
                                         Duration timeout, const std::function<bool()>& is_over);

}  // namespace kvd::rpc

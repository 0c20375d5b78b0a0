// The ports of the nodes of `kvd --dev`. They follow from --listen, unless its port is 0. Then the
// kernel chooses them, and they stay bound to sockets that do not listen. A node can listen on such
// a port, but the kernel gives it to no other process, so there is no race for it.
//
// Threading: no shared state.
#pragma once

#include <string>

#include "server/daemon/process/failure.h"
#include "server/daemon/process/options.h"

namespace kvd::daemon {

// Fills `line.dev_ports`. Ports that the kernel has chosen are reserved until this process exits.
[[nodiscard]] OrFailure<NodeCommandLine> WithDevPorts(NodeCommandLine line);

// Returns the client addresses in one line, as KVCTL_ENDPOINTS takes them.
[[nodiscard]] std::string DevEndpoints(const NodeCommandLine& line);

// Returns a line that names the addresses for Redis clients, or nothing if the nodes serve none.
[[nodiscard]] std::string DescribeDevRedis(const NodeCommandLine& line);

}  // namespace kvd::daemon

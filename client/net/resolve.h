// Resolves an endpoint to socket addresses, with a deadline.
//
// Threading: thread-safe.
#pragma once

#include "common/machine/host.h"
#include "config/host_port.h"

namespace kvd::client {

// Deadline::max() means no deadline.
using machine::Deadline;

[[nodiscard]] inline machine::Addresses Resolve(const config::HostPort& at, Deadline deadline) {
  return machine::Host(at.host, at.port).Find(deadline);
}

}  // namespace kvd::client

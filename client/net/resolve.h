// Where an endpoint is, by a deadline.
//
// Threading: thread-safe.
#pragma once

#include "common/machine/host.h"
#include "config/host_port.h"

namespace kvd::client {

// When an operation must be over; max() is never.
using machine::Deadline;

[[nodiscard]] inline machine::Addresses Resolve(const config::HostPort& at, Deadline deadline) {
  return machine::Host(at.host, at.port).Find(deadline);
}

}  // namespace kvd::client

// The endpoints of a cluster, and how to connect to them.
//
// Threading: no shared state.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "client/net/credentials.h"
#include "client/net/failover.h"

namespace kvd::client {

struct Access {
  std::vector<Endpoint> endpoints;  // The given ones, then the learned ones.
  std::shared_ptr<Credentials> credentials;
  bool insecure = false;  // Whether plaintext connections to non-loopback addresses are allowed.
  uint64_t copy_id = 0;   // As in Options.

  // Whether an address that a node has told may be dialled.
  [[nodiscard]] bool Permits(const config::HostPort& at) const {
    return at.port != 0 && (credentials->tls() || insecure || at.is_loopback());
  }
};

}  // namespace kvd::client

// The endpoints of a cluster, and how to connect to them.
//
// Threading: no shared state.
#pragma once

#include <memory>
#include <vector>

#include "client/net/credentials.h"
#include "client/net/failover.h"

namespace kvd::client {

struct Access {
  std::vector<Endpoint> endpoints;
  std::shared_ptr<Credentials> credentials;
  bool insecure = false;  // Whether plaintext connections to non-loopback addresses are allowed.
};

}  // namespace kvd::client

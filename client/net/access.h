// The endpoints of a cluster, and how to connect to them.
//
// Threading: no shared state.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/net/credentials.h"
#include "client/net/endpoint_list.h"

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

  // Returns a copy that also has those of `addresses` that are new, and may be dialled.
  [[nodiscard]] Access WithLearned(const std::vector<std::string>& addresses) const {
    Access wider = *this;
    for (const std::string& address : addresses) {
      const auto at = config::HostPort::Parse(address);
      const auto is_it = [&](const Endpoint& each) { return each.at.ToString() == at->ToString(); };
      if (!at.ok() || !Permits(*at) || std::ranges::any_of(wider.endpoints, is_it)) continue;
      wider.endpoints.push_back({.name = address, .at = *at, .is_learned = true});
    }
    return wider;
  }
};

}  // namespace kvd::client

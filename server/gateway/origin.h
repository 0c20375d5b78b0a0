// Who has sent a request, and from where.
//
// Pure. Threading: a value. The strings must outlive it.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/hash.h"

namespace kvd::gateway {

struct Origin {
  // A client is an identity, or else a host.
  [[nodiscard]] std::string_view client() const { return identity.empty() ? host : identity; }

  // Requests with the same id count toward one share of an overloaded node.
  [[nodiscard]] uint64_t share_id() const {
    return Hash64(identity.empty() && !connection.empty() ? connection : client());
  }

  std::string_view identity = {};    // A URI. Empty if the client has proven none.
  std::string_view host = {};        // An IP address.
  std::string_view connection = {};  // Set if the programs of `host` are to be told apart.
};

}  // namespace kvd::gateway

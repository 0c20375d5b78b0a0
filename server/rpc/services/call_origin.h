// The gateway::Origin of a gRPC call.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>

#include "server/gateway/authorizer.h"
#include "server/gateway/origin.h"

namespace kvd::rpc {

// `peer` is gRPC's, such as "ipv4:10.0.0.1:47" or "ipv6:%5B::1%5D:47". The result points into both
// arguments. All local programs and tunnels have the loopback address, and each has one connection.
[[nodiscard]] inline gateway::Origin OriginOf(const gateway::Caller& caller,
                                              std::string_view peer) {
  std::string_view host = peer.substr(peer.find(':') + 1);
  host = host.substr(0, host.rfind(':'));
  if (host.starts_with("%5B")) host = host.substr(3, host.size() - 6);
  if (host.starts_with("::ffff:")) host.remove_prefix(7);
  const bool is_loopback = host.starts_with("127.") || host == "::1";
  return {.identity = caller ? std::string_view(caller->uri) : "",
          .host = host,
          .connection = is_loopback ? peer : ""};
}

}  // namespace kvd::rpc

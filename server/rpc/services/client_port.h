// The objects that all gRPC services on the client port share.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/server_context.h>

#include <optional>
#include <variant>

#include "server/gateway/gateway.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/services/call_origin.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/flood_meter.h"
#include "server/rpc/transport/receive_quota.h"
#include "server/rpc/transport/response_timeout.h"
#include "server/security/identity_cache.h"

namespace kvd::rpc {

using gateway::Caller;
using gateway::Gateway;
using gateway::ResponseBudget;

struct ClientPort {
  // Only for the event loop.
  [[nodiscard]] Caller CallerOf(const grpc::ServerContext& call) {
    if (!credentials.asks_clients()) return std::nullopt;
    return identities.Of(CertificateOf(*call.auth_context()));
  }

  // Returns the refusal for a request that is malformed or that Gateway::Admit() rejects, or
  // nullopt. Both kinds of refusal are counted in the metrics.
  [[nodiscard]] std::optional<Refusal> Admit(const Caller& caller, const gateway::Origin& origin,
                                             Asked& asked) const {
    auto* operation = std::get_if<node::Operation>(&asked);
    if (operation != nullptr) {
      auto refusal = gateway.Admit(caller, *operation);
      if (refusal) gateway.recorder().OnRefused(origin, *operation, refusal->reason);
      return refusal;
    }
    gateway.metrics().CountRefused(std::nullopt, std::get<Refusal>(asked).reason);
    return std::get<Refusal>(asked);
  }

  Gateway& gateway;
  const Credentials& credentials;
  ResponseTimeout& response_timeout;
  FloodMeter& flood_meter;
  ReceiveQuota& receive_quota;  // Only for the event loop.
  security::IdentityCache identities{credentials.uri_prefix()};
};

}  // namespace kvd::rpc

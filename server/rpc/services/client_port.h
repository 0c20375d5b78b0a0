// The client port as one event loop sees it: what the calls of that loop share.
//
// Threading: CallerOf() is confined to the loop. The members say which threads may use them.
#pragma once

#include <grpcpp/server_context.h>

#include <functional>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "common/check.h"
#include "server/gateway/gateway.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/services/call_origin.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"
#include "server/rpc/transport/flood_meter.h"
#include "server/rpc/transport/receive_quota.h"
#include "server/rpc/transport/response_timeout.h"
#include "server/security/identity_cache.h"

namespace kvd::rpc {

using gateway::Caller;
using gateway::Gateway;
using gateway::ResponseBudget;

struct ClientPort {
  [[nodiscard]] Caller CallerOf(const grpc::ServerContext& call) {
    if (!credentials.asks_clients()) return std::nullopt;
    KVD_CHECK(loop.IsCurrent(), "a call uses the identities of its own loop");
    return identities.Of(CertificateOf(*call.auth_context()), gateway::CertificateTime());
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

  EventLoop& loop;
  Gateway& gateway;
  const Credentials& credentials;
  ResponseTimeout response_timeout;
  FloodMeter& flood_meter;
  ReceiveQuota& receive_quota;  // Only for the first loop.
  security::IdentityCache identities{
      credentials.uri_prefix(),
      std::bind_front(&gateway::ClientCertificates::OnUse, &gateway.client_certificates())};
};

using ClientPorts = std::vector<std::unique_ptr<ClientPort>>;  // One for each client loop.

}  // namespace kvd::rpc

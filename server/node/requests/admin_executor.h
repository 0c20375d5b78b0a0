// Passes the requests of operators to the leader of the system group, which is on this node.
//
// Pure. Threading: confined to the node.
#pragma once

#include "server/node/cluster/system_group.h"
#include "server/node/requests/copy_claim_executor.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/request_router.h"

namespace kvd::node {

class AdminExecutor final : public Executor {
 public:
  AdminExecutor(const Context& context, SystemGroup& system, CopyClaimExecutor& claims,
                Executor& verifier, RequestRouter& router)
      : context_(context), system_(system), claims_(claims), verifier_(verifier), router_(router) {}

  void Execute(Ticket ticket, Request& request) override {
    if (!system_.term()) return router_.Wait(ticket, context_.now);
    router_.table().Move(ticket, Stage::kReading, context_.now);
    const auto& asked = std::get<Administer>(request.operation);
    if (asked.is_of_copies()) return claims_.Add(ticket);
    if (std::holds_alternative<VerifyPartition>(asked.request)) {
      return verifier_.Execute(ticket, request);
    }
    system_.OnAsked(ticket, asked, context_.now);
  }

 private:
  const Context& context_;
  SystemGroup& system_;
  CopyClaimExecutor& claims_;
  Executor& verifier_;
  RequestRouter& router_;
};

}  // namespace kvd::node

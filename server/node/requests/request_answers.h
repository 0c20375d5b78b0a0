// Delivers each result to the origin of its request: a client, the node that forwarded it, or this
// node itself. Also logs slow operations.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>

#include <utility>
#include <vector>
#include "common/clock.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/request_table.h"
#include "server/node/core/subrequest.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/routing_table.h"
#include "server/node/requests/slow_log.h"

namespace kvd::node {

class RequestAnswers {
 public:
  RequestAnswers(const Context& context, Effects& effects, PeerOutbox& outbox,
                 const std::optional<Replicas>& replicas, const RoutingTable& routes,
                 const Admission& admission)
      : context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        routes_(routes),
        admission_(admission) {}

  // Answers a request, unless Request::answered is set.
  void Give(const Request& request, Result result);

  // The results of this shard's own requests, which wait here for Subrequests::Settle().
  [[nodiscard]] bool has_local_results() const { return !local_results_.empty(); }
  [[nodiscard]] std::vector<SubrequestResult> TakeLocalResults() {
    return std::exchange(local_results_, {});
  }

  // Logs the number of slow operations whose lines were suppressed, if that is due.
  void Advance(Instant now);

 private:
  void NoteSlow(const Request& request, const Result& result);

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  const RoutingTable& routes_;
  const Admission& admission_;
  std::vector<SubrequestResult> local_results_;
  SlowLog slow_log_;
};

}  // namespace kvd::node

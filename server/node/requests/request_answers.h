// Delivers each result to the origin of its request: a client, the node that forwarded it, a scan,
// a watch, an errand, or the leader of the system group. Also logs slow operations.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>

#include <utility>
#include <vector>
#include "common/clock.h"
#include "server/node/cluster/system_group.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/request_table.h"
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
                 const Admission& admission, SystemGroup& system, ScanInbox& scans)
      : context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        routes_(routes),
        admission_(admission),
        system_(system),
        scans_(scans) {}

  // Answers a request, unless Request::answered is set.
  void Give(const Request& request, Result result);

  // The results of this node's own polls. They are queued, so that Watches is never re-entered.
  [[nodiscard]] bool has_poll_results() const { return !polls_.empty(); }
  [[nodiscard]] std::vector<PollResult> TakePollResults() { return std::exchange(polls_, {}); }

  // Likewise, the results of this shard's own errands.
  [[nodiscard]] bool has_errand_results() const { return !errands_.empty(); }
  [[nodiscard]] std::vector<ErrandResult> TakeErrandResults() {
    return std::exchange(errands_, {});
  }

  // Likewise, the result of the one read or write that CopyClaimExecutor has in flight.
  [[nodiscard]] bool has_claims_result() const { return claims_.has_value(); }
  [[nodiscard]] std::optional<Result> TakeClaimsResult() {
    return std::exchange(claims_, std::nullopt);
  }

  // Logs the number of slow operations whose lines were suppressed, if that is due.
  void Advance(Instant now);

 private:
  void GiveSystemGroup(const Request& request, const Result& result);
  void NoteSlow(const Request& request, const Result& result);

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  const RoutingTable& routes_;
  const Admission& admission_;
  SystemGroup& system_;
  ScanInbox& scans_;
  std::vector<PollResult> polls_;
  std::vector<ErrandResult> errands_;
  std::optional<Result> claims_;
  SlowLog slow_log_;
};

}  // namespace kvd::node

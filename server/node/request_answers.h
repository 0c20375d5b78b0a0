// Gives each result to whoever asked: a client, the node that forwarded the request, a scan, or the
// leader of the system group. Tells in the log which operations were slow.
//
// Pure. Threading: confined to the node.
#pragma once

#include <optional>

#include "common/clock.h"
#include "server/node/admission.h"
#include "server/node/context.h"
#include "server/node/effects.h"
#include "server/node/peer_outbox.h"
#include "server/node/replicas.h"
#include "server/node/requests.h"
#include "server/node/routing_table.h"
#include "server/node/slow_log.h"
#include "server/node/system_group.h"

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

  // Answers a request, unless it says that it was answered.
  void Give(const Request& request, Result result);

  // Time passed: tells how many slow operations were only counted.
  void Advance(Instant now);

 private:
  void GiveSystemGroup(const Request& request, const Result& result);
  void NoteSlow(const Request& request, const Result& result);

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  const std::optional<Replicas>& replicas_;  // None before founding.
  const RoutingTable& routes_;
  const Admission& admission_;
  SystemGroup& system_;
  ScanInbox& scans_;
  SlowLog slow_log_;
};

}  // namespace kvd::node

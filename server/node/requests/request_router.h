// Accepts the requests of clients and peers, and gets each to the owner of its partition: it
// forwards the request, or passes it to the Executor of its kind on this node. It retries when an
// owner is lost, and answers. The requests themselves are kept in a RequestTable.
//
// Every accepted request is answered exactly once. A write is refused only if no attempt of it can
// still be applied; otherwise its outcome is unknown. A request is forwarded to one node at a time,
// and all its attempts have one request id, so that it is applied at most once.
//
// Pure. Threading: confined to the node.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/core/subrequest.h"
#include "server/node/expiry/expiry.h"
#include "server/node/peers/clocks.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/request_answers.h"
#include "server/node/requests/routing_table.h"

namespace kvd::node {

class RequestRouter {
 public:
  // The executor for each kind of operation, indexed like the alternatives of variant Operation.
  using Executors = std::array<Executor*, std::variant_size_v<Operation::Base>>;

  // `retry_every`: the retry interval for requests without a reachable owner. `client_id`: the
  // client id in request ids that this node adds to writes.
  RequestRouter(Duration retry_every, uint64_t client_id, const Context& context,
                RequestTable& requests, RequestAnswers& answers, PeerOutbox& outbox,
                const std::optional<Peers>& peers, std::optional<Replicas>& replicas,
                RoutingTable& routes, const Admission& admission, const Clocks& clocks,
                Expiry& expiry, const KeptCuts& cuts, Damage& damage)
      : retry_every_(retry_every),
        client_id_(client_id),
        context_(context),
        requests_(requests),
        answers_(answers),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        routes_(routes),
        admission_(admission),
        clocks_(clocks),
        expiry_(expiry),
        cuts_(cuts),
        damage_(damage) {}

  // Sets the executors, which must stay alive while the router is used. Call before any request.
  // `coordinator` gets the writes that span partitions.
  void SetExecutors(const Executors& executors, Executor& coordinator) {
    executors_ = executors;
    coordinator_ = &coordinator;
  }

  void OnCall(CallId call, Operation operation, std::optional<Duration> budget, Instant now,
              Duration waited);

  // Handle a request that `peer` forwards, and its reply to ours. REQUIRES: the cluster is founded.
  void OnForward(NodeId peer, Forward forward, Instant now);
  void OnForwardReply(NodeId peer, ForwardReply reply, Instant now);

  // Schedules a retry of the forwarded requests `forward_ids`, which never left this node.
  void OnNotSent(const std::vector<uint64_t>& forward_ids, Instant now);

  // Reroutes the requests that were forwarded to `peer`.
  void OnPeerLost(NodeId peer, Instant now);

  // Routes a request of this node. Components send theirs through Subrequests.
  void OnSubrequest(Subrequest subrequest);

  // For executors: answers a request, if it is still in the table.
  void Finish(Ticket ticket, Result result);

  // For executors: routes a request again, at once or after a pause.
  void RouteElsewhere(Ticket ticket, Instant now);
  void Wait(Ticket ticket, Instant now);

  // For executors: moves a request to the stage kQueued, in which its deadline removes it. Returns
  // false if the deadline has passed already; the request is then gone.
  [[nodiscard]] bool Queue(Ticket ticket);

  // For executors: the local replica of `partition` was not read. Records damage, and tries again
  // if the read was aborted or another replica can serve it.
  void OnUnread(Ticket ticket, PartitionId partition, const Status& status);

  void RouteWaiting(PartitionId partition, Instant now);
  void RouteWaiting(Instant now);

  // Advance() answers requests that have timed out. Retry() routes waiting requests if that is due,
  // and REQUIRES: founded.
  void Advance(Instant now);
  void Retry(Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  // Answers all requests as if they had timed out.
  void GiveUp() { Expire(Instant::max()); }

  // Also call it when a replica has halted or was outvoted.
  void OnReplicaRemoved(PartitionId partition);

  // The partition's applied index on this node; without a local replica, the group's first index.
  [[nodiscard]] Index AppliedOf(PartitionId partition) const;

  // Judges a write by access_fence.h and standby_fence.h. False: it is refused or waits.
  [[nodiscard]] bool PassesFence(Ticket ticket, const Request& request);

  // When this shard last got a request that is not a transaction, or its Prepare or Finish. Call
  // NoteOtherRequest() for the reads that reach the shard without passing the router.
  [[nodiscard]] Instant last_other_request() const { return last_other_request_; }
  void NoteOtherRequest() { last_other_request_ = context_.now; }

  [[nodiscard]] RequestTable& table() { return requests_; }
  [[nodiscard]] const RoutingTable& routes() const { return routes_; }
  [[nodiscard]] const Damage& damage() const { return damage_; }

  // The router's statistics. It counts only forwarded requests; the other fields stay 0.
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  void Accept(Request&& request, Instant now);
  void Route(Ticket ticket, Instant now);
  void RouteToKeeper(Ticket ticket, Request& request, Instant now);
  [[nodiscard]] bool IsBehindMark(const Request& request) const;
  [[nodiscard]] bool IsInCharge(PartitionId partition) const;
  void AssignId(Ticket ticket, Request& request);
  void RouteAll(const std::vector<Ticket>& tickets, Instant now);
  void SendForward(Ticket ticket, const RoutingTable::Way& way, Instant now);
  [[nodiscard]] Voucher VoucherFor(const Request& request) const;
  [[nodiscard]] bool TryAgain(Ticket ticket, const ForwardReply& reply, Instant now);
  [[nodiscard]] uint64_t OwnBase(PartitionId partition) const;
  void Expire(Instant now);

  const Duration retry_every_;
  const uint64_t client_id_;
  const Context& context_;
  RequestTable& requests_;
  RequestAnswers& answers_;
  PeerOutbox& outbox_;
  // These two are nullopt until the cluster is founded.
  const std::optional<Peers>& peers_;
  std::optional<Replicas>& replicas_;
  RoutingTable& routes_;
  const Admission& admission_;
  const Clocks& clocks_;
  Expiry& expiry_;
  const KeptCuts& cuts_;
  Damage& damage_;

  Executors executors_ = {};
  Executor* coordinator_ = nullptr;
  Instant retry_at_ = Instant::max();
  Instant last_other_request_ = Instant::min();
  Counts counts_;
};

}  // namespace kvd::node

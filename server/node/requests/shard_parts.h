// The parts of a shard that transactions and read barriers work with.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <optional>
#include <utility>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/errand_reply.h"
#include "server/node/expiry/expiry.h"
#include "server/node/locks/lock_table.h"
#include "server/node/replicas/kept_cuts.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/get_executor.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/routing_table.h"
#include "server/node/requests/subrequests.h"

namespace kvd::node {

struct ShardParts {
  // The timeout of an errand that no client waits for, on a fast network.
  static constexpr Duration kBackgroundTimeout = std::chrono::seconds(1);

  const Context& context;
  Effects& effects;
  std::optional<Replicas>& replicas;  // nullopt until the cluster is founded.
  const std::optional<Peers>& peers;  // Likewise.
  const RoutingTable& routes;
  Expiry& expiry;
  LockTable& locks;
  KeptCuts& cuts;
  RequestRouter& router;
  Subrequests& subrequests;
  GetExecutor& gets;

  // nullptr if the request has been answered and removed.
  [[nodiscard]] Request* Find(Ticket ticket) const { return router.table().Find(ticket); }

  // REQUIRES: the request is still in the table.
  [[nodiscard]] Request& RequestOf(Ticket ticket) const;

  // Sends an errand as a subrequest, and calls `done` with its ErrandReply.
  template <typename Done>
  void Send(Errand errand, Instant deadline, Done done) const {
    auto decode = [step = errand.step, done = std::move(done)](Result&& result) {
      done(DecodeReply(step, std::move(result)));
    };
    subrequests.Send(std::move(errand), deadline, std::move(decode));
  }

  // Sends an errand whose reply does not matter.
  void SendAndForget(Errand errand) const {
    subrequests.Send(std::move(errand), BackgroundDeadline(), nullptr);
  }

  // Answers an errand.
  void Reply(Ticket ticket, ErrandReply reply) const;

  // Aborts unless Reigns().
  void CheckReigns(PartitionId partition) const;

  // See LocalReplica::Reigns(). An owner takes no step of a transaction before it reigns.
  [[nodiscard]] bool Reigns(PartitionId partition) const {
    const LocalReplica* replica = replicas->Get(partition);
    return replica != nullptr && replica->Reigns();
  }

  // REQUIRES: the partition has a replica here.
  [[nodiscard]] Term TermOf(PartitionId partition) const;

  // Returns the index of the entry, or 0 if the partition takes none now.
  // REQUIRES: the partition has a replica here.
  [[nodiscard]] Index Propose(PartitionId partition, partition::Phase phase,
                              partition::Mutation mutation = {}) const;

  // A deadline for the errands of `request`, such that their refusals arrive before its own.
  [[nodiscard]] Instant DeadlineOfErrands(const Request& request) const;

  // A deadline for an errand that no client waits for.
  [[nodiscard]] Instant BackgroundDeadline() const {
    return context.now + kBackgroundTimeout + 4 * replicas->Slack();
  }
};

}  // namespace kvd::node

// Serves what clients and other nodes ask: finds the owner of the partition, forwards the request
// to it or executes it here, tries again when an owner is lost, and answers.
//
// Promises kept here: every accepted operation is answered exactly once. A write is answered as
// done only after it is committed and applied. It is refused only if no try of it can still be
// applied; otherwise its outcome is unknown. An operation is forwarded to one node at a time, and
// all its tries have one request id, so that it is applied at most once.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "common/clock.h"
#include "common/lookup_map.h"
#include "common/refusal.h"
#include "common/status.h"
#include "common/types.h"
#include "server/node/cluster/system_group.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/expiry/expiry.h"
#include "server/node/peers/clocks.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/replicas/replicas.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/read_confirmations.h"
#include "server/node/requests/request_answers.h"
#include "server/node/requests/request_base.h"
#include "server/node/requests/routing_table.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class RequestRouter {
 public:
  struct Options {
    // Between two tries of an operation for which nobody could be found.
    Duration retry_every{};

    // The client under whose name this node retries writes that came without a request id.
    uint64_t client_id = 0;

    // Requests are numbered from above this, see Requests.
    uint64_t last_ticket = 0;
  };

  RequestRouter(Options options, const Context& context, Effects& effects, PeerOutbox& outbox,
                std::optional<Replicas>& replicas, RoutingTable& routes, const Admission& admission,
                const DiskSpace& disk, SystemGroup& system, const Clocks& clocks, Expiry& expiry)
      : options_(options),
        context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        routes_(routes),
        admission_(admission),
        disk_(disk),
        system_(system),
        clocks_(clocks),
        expiry_(expiry),
        requests_(context.shard, options.last_ticket),
        answers_(context, effects, outbox, replicas, routes, admission, system, scans_) {}

  // See Node::OnCall().
  void OnCall(CallId call, Operation operation, std::optional<Duration> budget, Instant now,
              Duration waited);

  // A peer forwards a request, and answers one. REQUIRES: founded.
  void OnForward(NodeId peer, Forward forward, Instant now);
  void OnForwardReply(NodeId peer, ForwardReply reply, Instant now);

  // These forwards were never sent.
  void OnNotSent(const std::vector<uint64_t>& forward_ids, Instant now);

  // What was forwarded to `peer` is tried elsewhere: under its request id it is applied at most
  // once.
  void OnPeerLost(NodeId peer, Instant now);

  // The leader of the system group, which is at this node, reads and writes its own group. The
  // result is told to SystemGroup, by the number.
  void AskSystemGroup(uint64_t number, Operation operation);

  // Routes a part of a scan that this node gathers. Its result comes to scans().
  void AskForScan(Ticket scan, ScanPart part, Instant deadline);

  // Scans and their parts are executed by others. They stay in accepted() until these end them.
  [[nodiscard]] ScanInbox& scans() { return scans_; }
  [[nodiscard]] Requests& accepted() { return requests_; }

  // Answers a request, or tries it again elsewhere, if it is not answered yet.
  void Finish(Ticket ticket, Result result);
  void RouteElsewhere(Ticket ticket, Instant now);

  // The store could not be read for a request. It waits for another replica if one can take over.
  void OnDamaged(Ticket ticket, const Status& status);

  // Tries requests that wait: for the owner of one partition, or for any.
  void RouteWaiting(PartitionId partition, Instant now);
  void RouteWaiting(Instant now);

  // Time passed: answers requests whose time is up. Retry() then tries those that wait, if it is
  // time to. REQUIRES: founded, for Retry().
  void Advance(Instant now);
  void Retry(Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  // Answers all requests as if their time were up.
  void GiveUp() { Expire(Instant::max()); }

  // Confirms that this node owns the partitions of reads, see ReadConfirmations.
  [[nodiscard]] bool MayConfirm() const { return confirmations_.MayBegin(context_.now); }
  void ConfirmReads();
  void OnConfirmed(PartitionId partition, const raft::ConfirmedRead& read);
  void OnReadLost(raft::ReadId read);

  // A replica of the partition is here from now on, or no more.
  void AddPartition(PartitionId partition, Index applied, UnixMillis time);
  void RemovePartition(PartitionId partition, Instant now);

  // What the disk did. REQUIRES: a replica of the partition is here.
  void OnApplied(const partition::Applied& applied, Instant now);
  void OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot, Instant now);
  void OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value);

  // The last entry of the partition that was applied here: a base for request ids, see RequestId.
  [[nodiscard]] Index AppliedOf(PartitionId partition) const;

  [[nodiscard]] bool IsIdle() const { return requests_.empty(); }

  // Forwards and duplicates.
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  // What waits within one partition that has a replica here.
  struct Waiters {
    struct Proposed {
      Term term = 0;
      Ticket ticket;
    };
    absl::btree_multimap<Index, Proposed> writes;  // By the index of their entry, one per term.
    std::multimap<Index, Ticket> confirmed;        // Reads, by what must be applied first.
    Index applied = 0;
    Term applied_term = 0;  // Of the last entry applied since the start.
  };

  // Routing (request_router.cc).
  void Route(Ticket ticket, Instant now);
  void RouteAll(const std::vector<Ticket>& tickets, Instant now);
  void Wait(Ticket ticket, Instant now);
  void SendForward(Ticket ticket, const RoutingTable::Way& way, Instant now);
  [[nodiscard]] bool TryAgain(Ticket ticket, const ForwardReply& reply, Instant now);
  [[nodiscard]] uint64_t OwnBase(PartitionId partition) const;
  void Expire(Instant now);
  void LeaveToScans(Ticket ticket);

  // Execution by the owner (request_execution.cc).
  void Execute(Ticket ticket, Instant now);
  void ExecuteWrite(Ticket ticket, Instant now);
  [[nodiscard]] std::optional<Refusal> RefuseBase(const Request& request) const;
  [[nodiscard]] std::string EncodeForLog(Command& command, PartitionId partition) const;
  void ReadHere(Ticket ticket);
  void OnReadExpiring(Ticket ticket, storage::StoredValue found);
  void OnOutcome(PartitionId partition, const partition::Outcome& outcome, Instant now);
  void TryOlderAgain(PartitionId partition, Term term, Instant now);
  void AnswerWrite(Ticket ticket, PartitionId partition, const partition::Outcome& outcome);
  void GiveUpWrites(PartitionId partition, Index through, Instant now);

  const Options options_;
  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Replicas>& replicas_;  // None before founding.
  RoutingTable& routes_;
  const Admission& admission_;
  const DiskSpace& disk_;
  SystemGroup& system_;
  const Clocks& clocks_;
  Expiry& expiry_;
  Requests requests_;
  LookupMap<PartitionId, Waiters> waiters_;
  Instant retry_at_ = Instant::max();
  ReadConfirmations confirmations_;
  ScanInbox scans_;
  RequestAnswers answers_;
  Counts counts_;
};

}  // namespace kvd::node

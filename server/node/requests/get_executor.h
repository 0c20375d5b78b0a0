// Serves gets. An owner has its leadership confirmed, waits until the confirmed index is applied,
// and then reads the store. A stale get on a follower reads at once. GetParts is served alike.
// CountReplicas needs only the confirmation.
//
// The first of these confirms: the Voucher of a forwarded get, RollCalls, ReadConfirmations.
//
// A get waits for an intent that writes its key and is within the confirmed index, because that
// transaction may be committed already. Later intents are of transactions that it may precede.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <optional>

#include <utility>
#include <vector>
#include "common/lookup_map.h"
#include "server/node/core/effects.h"
#include "server/node/core/errand_reply.h"
#include "server/node/expiry/expiry.h"
#include "server/node/locks/lock_table.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/read_confirmations.h"
#include "server/node/requests/request_router.h"
#include "server/node/requests/roll_calls.h"

namespace kvd::node {

class GetExecutor final : public Executor {
 public:
  GetExecutor(const Context& context, Effects& effects, std::optional<Replicas>& replicas,
              Expiry& expiry, const LockTable& locks, RollCalls& roll_calls, RequestRouter& router)
      : context_(context),
        effects_(effects),
        replicas_(replicas),
        expiry_(expiry),
        locks_(locks),
        roll_calls_(roll_calls),
        router_(router),
        requests_(router.table()) {}

  void Execute(Ticket ticket, Request& request) override;
  void ExecuteStale(Ticket ticket, Request& /*request*/) override { ReadHere(ticket); }
  void OnReplicaRemoved(PartitionId partition) override;

  // Answers an errand once a majority has confirmed the present term of this owner, as for a get.
  // Otherwise the errand is routed again.
  void AnswerIfOwner(Ticket ticket, ErrandReply reply);

  void OnRollCall(const RollCalls::Verdict& verdict, Request& request);

  // Sends Raft heartbeats for the gets that a roll call has not confirmed, if a round is due.
  void ConfirmReads();
  [[nodiscard]] bool MayConfirm() const { return confirmations_.MayBegin(context_.now); }
  [[nodiscard]] Instant NextWakeAt() const { return confirmations_.NextWakeAt(); }

  void OnConfirmed(const raft::ConfirmedRead& read);
  void OnReadLost(raft::ReadId read);
  void OnApplied(PartitionId partition, Index applied);
  void OnRead(Ticket ticket, StatusOr<std::optional<storage::StoredValue>> value);
  void OnPartsRead(Ticket ticket, StatusOr<FoundParts> parts);

  // Routes the gets elsewhere that wait for an intent of the partition.
  void OnOwnershipLost(PartitionId partition);

 private:
  void Confirm(Ticket ticket, Request& request);
  void OnConfirmed(Ticket ticket, Request& request, Index index);
  void Count(Ticket ticket, PartitionId partition, Index index);
  void ReadOrWait(Ticket ticket, Index confirmed);
  void ReadUnlocked(PartitionId partition);
  void ReadHere(Ticket ticket);
  void ReadPartsHere(Ticket ticket, const Request& request);
  void OnReadExpiring(Ticket ticket, storage::StoredValue found);
  void OnReadExpired(Ticket ticket, storage::StoredValue found);

  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;
  Expiry& expiry_;
  const LockTable& locks_;
  RollCalls& roll_calls_;
  RequestRouter& router_;
  RequestTable& requests_;
  ReadConfirmations confirmations_;
  // Gets for which leadership is confirmed, by partition and by the index they wait to see applied.
  LookupMap<PartitionId, std::multimap<Index, Ticket>> confirmed_;
  // Gets that wait for an intent, by partition and vote.
  std::map<std::pair<PartitionId, Index>, std::vector<Ticket>> locked_;
};

}  // namespace kvd::node

// Proposes writes to the partitions that this node owns, and answers each when its entry is
// applied. A write whose entry was lost to another leader is routed again.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/container/btree_map.h"
#include "common/lookup_map.h"
#include "server/node/expiry/expiry.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/request_router.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class WriteExecutor final : public Executor {
 public:
  WriteExecutor(const Context& context, std::optional<Replicas>& replicas,
                const RoutingTable& routes, const DiskSpace& disk, const Expiry& expiry,
                RequestRouter& router)
      : context_(context),
        replicas_(replicas),
        routes_(routes),
        disk_(disk),
        expiry_(expiry),
        router_(router) {}

  void Execute(Ticket ticket, Request& request) override;
  void OnReplicaRemoved(PartitionId partition) override;

  void OnApplied(const partition::Applied& applied);
  void OnInstalled(PartitionId partition, const raft::SnapshotPoint& snapshot);

  // The number of applied entries that were retries of an earlier entry.
  [[nodiscard]] uint64_t duplicates() const { return duplicates_; }

 private:
  // The writes of one partition that were proposed here and are not applied yet.
  struct Pending {
    struct Proposed {
      Term term = 0;
      Ticket ticket;
    };

    absl::btree_multimap<Index, Proposed> writes;  // By log index; one write per index and term.
    Term applied_term = 0;                         // The term of the last applied entry.
  };

  void Propose(Ticket ticket, Request& request);
  void Refuse(Ticket ticket, const Request& request, Refusal why);
  [[nodiscard]] std::optional<Refusal> RefuseBase(const Request& request) const;
  [[nodiscard]] std::string EncodeForLog(Command& command, PartitionId partition) const;
  void OnOutcome(PartitionId partition, Pending& pending, const partition::Outcome& outcome);
  void RetryOlderTerms(Pending& pending, Term term);
  void Answer(Ticket ticket, PartitionId partition, const partition::Outcome& outcome);
  void GiveUp(Pending& pending, Index through);

  const Context& context_;
  std::optional<Replicas>& replicas_;
  const RoutingTable& routes_;
  const DiskSpace& disk_;
  const Expiry& expiry_;
  RequestRouter& router_;
  LookupMap<PartitionId, Pending> pending_;
  uint64_t duplicates_ = 0;
};

}  // namespace kvd::node

// Proposes writes to the partitions that this node owns, and answers each when its entry is
// applied. A write whose entry was lost to another leader is routed again. A write that meets a
// lock waits in the LockTable.
//
// An entry that meets damage halts its replica. A damaged node therefore probes the keys and parts
// of a write before it proposes it. Without a second replica, a node also probes the parts that a
// write removes, because nobody may have read them for a long time.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "absl/container/btree_map.h"
#include "common/lookup_map.h"
#include "server/node/expiry/expiry.h"
#include "server/node/locks/lock_table.h"
#include "server/node/replicas/disk_space.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/request_router.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class WriteExecutor final : public Executor {
 public:
  WriteExecutor(const Context& context, Effects& effects, std::optional<Replicas>& replicas,
                const RoutingTable& routes, const DiskSpace& disk, const Expiry& expiry,
                LockTable& locks, RequestRouter& router)
      : context_(context),
        effects_(effects),
        replicas_(replicas),
        routes_(routes),
        disk_(disk),
        expiry_(expiry),
        locks_(locks),
        router_(router) {}

  void Execute(Ticket ticket, Request& request) override;
  void OnReplicaRemoved(PartitionId partition) override;

  void OnTurn(Ticket ticket);

  // Takes the result of a PartsJob if that was a probe, and returns whether it was.
  [[nodiscard]] bool OnProbed(Ticket ticket, const Status& status);

  // A request id's base may be a time instead of a log index (request_base.h). Returns the refusal
  // if that time is ahead of the partition's. REQUIRES: the request is a command with an id.
  [[nodiscard]] std::optional<Refusal> RefuseBase(const Request& request) const;

  // Whether the disks and the clocks allow `mutation`. If not, the request is refused or waits.
  [[nodiscard]] bool Admits(Ticket ticket, const Request& request,
                            const partition::Mutation& mutation);

  // Whether `mutation` could be proposed now, as far as locks, disks and clocks are concerned.
  [[nodiscard]] bool IsUnhindered(const Request& request,
                                  const partition::Mutation& mutation) const;

  // Refuses the write, or reports an unknown outcome if an earlier attempt may have been applied.
  void Refuse(Ticket ticket, const Request& request, Refusal why);

  // Proposes the Decide of a transaction under its request id, and answers the request with that
  // entry's outcome. Returns the entry's index, or 0 if the request was refused or waits.
  [[nodiscard]] Index Decide(Ticket ticket, partition::Decide decide, partition::Mutation items);

  // The entries of the partition make no more progress here. Writes without a timeout of their own
  // then wait at most `timeout` for their outcome, however much time their size has earned them.
  void OnOwnershipLost(PartitionId partition, Duration timeout);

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

    absl::btree_multimap<Index, Proposed> writes;  // By log index.
    Term applied_term = 0;                         // The term of the last applied entry.
  };

  [[nodiscard]] bool Stamp(Ticket ticket, Request& request);
  [[nodiscard]] bool JoinEarlierAttempt(Ticket ticket, Request& request);
  Index Propose(Ticket ticket, Request& request, Command& entry);
  [[nodiscard]] bool NeedsProbe(const KeyWrite& write) const;
  // The position of the first write at or after `from` that needs a probe; writes.size() if none.
  [[nodiscard]] size_t NextProbe(std::span<const KeyWrite> writes, size_t from) const;
  void Probe(Ticket ticket, const Request& request);
  void AwaitLock(Ticket ticket, Index vote);
  [[nodiscard]] std::string EncodeForLog(Command& command, PartitionId partition) const;
  void OnOutcome(PartitionId partition, Pending& pending, const partition::Outcome& outcome);
  void RetryOlderTerms(Pending& pending, Term term);
  void Answer(Ticket ticket, PartitionId partition, const partition::Outcome& outcome);
  void GiveUp(Pending& pending, Index through);

  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;
  const RoutingTable& routes_;
  const DiskSpace& disk_;
  const Expiry& expiry_;
  LockTable& locks_;
  RequestRouter& router_;
  LookupMap<PartitionId, Pending> pending_;
  uint64_t duplicates_ = 0;
};

}  // namespace kvd::node

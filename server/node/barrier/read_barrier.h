// Finds an instant at which several partitions were all unchanged. It takes a read lock in each,
// and then releases them. If every lock was still valid at its release, the locks overlapped in
// time, so the replies form one consistent state. Otherwise it tries again in a new round.
// README.md lists the purposes for which this is done.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "server/node/requests/shard_parts.h"

namespace kvd::node {

using BarrierId = Id<struct BarrierIdTag, uint64_t>;

// Returns the first of the partitions that has no majority. A barrier should not be started then,
// because it would keep the writers of the other partitions waiting in vain.
[[nodiscard]] std::optional<PartitionId> FindUnavailable(const RoutingTable& routes,
                                                         std::span<const PartitionId> partitions,
                                                         Instant now);

class ReadBarrier {
 public:
  // Says what to lock, how often to try, and what to make of the replies.
  class Purpose {
   public:
    // What follows from one partition's reply.
    struct Verdict {
      bool needs_another_round = false;
      std::optional<Refusal> refusal = {};  // If set, the barrier fails at once.
    };

    virtual ~Purpose() = default;

    // The partitions to lock, ascending. They never change.
    [[nodiscard]] virtual std::span<const PartitionId> partitions() const = 0;

    // How many rounds may be tried. By default only the deadline limits them.
    [[nodiscard]] virtual std::optional<uint32_t> max_rounds() const { return std::nullopt; }

    // The lock of a single partition overlaps with no other, so its owner may end it at once.
    [[nodiscard]] virtual bool NeedsRelease() const { return partitions().size() > 1; }

    // True if nobody waits for the result any more. The barrier then cancels itself.
    [[nodiscard]] virtual bool IsAbandoned() const { return false; }

    // Each round makes these calls, in this order. Rounds count from 1. `is_intact` is false if
    // the round is already known to be in vain.
    virtual void BeginRound(uint32_t /*round*/) {}
    [[nodiscard]] virtual Errand LockRequest(PartitionId partition) const = 0;
    [[nodiscard]] virtual Verdict OnGranted(PartitionId partition, LockGranted granted) = 0;
    [[nodiscard]] virtual Errand ReleaseRequest(PartitionId partition, Grant grant,
                                                bool is_intact) const = 0;

    // The request that ends whatever lock this purpose has, or waits for, in the partition.
    [[nodiscard]] virtual Errand CancelRequest(PartitionId partition) const = 0;

    // The last round will not be used, so anything that the owners keep for it may go.
    virtual void DiscardRound() {}

    // The refusal to fail with when no further round is allowed.
    [[nodiscard]] virtual Refusal GiveUp(bool is_out_of_rounds) const = 0;

    // One of these is called at the end, unless the barrier is cancelled. After OnConsistent(), the
    // replies of the last round are of one instant.
    virtual void OnConsistent() = 0;
    virtual void OnFailed(Refusal refusal) = 0;
  };

  explicit ReadBarrier(const ShardParts& shard) : shard_(shard) {}

  // The barrier never ends within this call. REQUIRES: the purpose has a partition.
  BarrierId Start(std::unique_ptr<Purpose> purpose, Instant deadline);

  // Starts a barrier for a client's request, which the purpose must answer. If a partition has no
  // majority, the request is instead routed again later, or refused.
  void StartForClient(Ticket ticket, std::unique_ptr<Purpose> purpose);

  // Ends the locks. Does nothing if the barrier has ended.
  void Cancel(BarrierId barrier);

 private:
  struct Running {
    std::unique_ptr<Purpose> purpose;
    Instant deadline;
    uint32_t round = 0;
    std::map<PartitionId, Grant> unreleased = {};  // The locks for which no release is sent yet.
    size_t in_flight = 0;
    bool is_intact = true;  // False once the present round is known to be in vain.
  };

  void LockAll(BarrierId barrier, Running& running);
  void ReleaseAll(BarrierId barrier, Running& running);
  void Send(BarrierId barrier, Running& running, Errand errand);
  void OnReply(BarrierId barrier, PartitionId partition, ErrandReply&& reply);
  void EndRound(BarrierId barrier, Running& running);
  void Fail(BarrierId barrier, Refusal refusal);
  void CancelLocks(Purpose& purpose);

  const ShardParts& shard_;
  std::map<BarrierId, Running> running_;
  uint64_t last_id_ = 0;
};

}  // namespace kvd::node

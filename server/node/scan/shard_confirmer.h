// Confirms that this shard's replicas may be read for scans: it gets their read indexes, unless the
// order names them, and waits until they are applied. The orders of all shards that wait together
// share one question to each peer. Every order gets one Confirmation, within the timeouts below.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/scan_work.h"
#include "server/node/expiry/expiry.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/replicas.h"
#include "server/node/scan/read_indexes.h"

namespace kvd::node {

class ShardConfirmer {
 public:
  // How long peers may take to name the read indexes, plus two round trips.
  static constexpr Duration kIndexTimeout = std::chrono::milliseconds(100);
  // How long replicas may take to apply them, plus a round trip.
  static constexpr Duration kMaxLag = std::chrono::milliseconds(100);

  // Questions are numbered above `last_number`, so that no answer to an earlier process counts.
  ShardConfirmer(const Context& context, Effects& effects, const std::optional<Peers>& peers,
                 std::optional<Replicas>& replicas, const Expiry& expiry, ReadIndexes& indexes,
                 uint64_t last_number)
      : context_(context),
        effects_(effects),
        peers_(peers),
        replicas_(replicas),
        expiry_(expiry),
        indexes_(indexes),
        next_question_(context.shard.NumberAbove(last_number + kFirstRoundNumber)) {}

  void OnOrder(const ConfirmOrder& order);

  // An order for only some partitions of this shard. It involves no peer that they do not need. Its
  // Confirmation also covers the partitions of the orders that have shared its question.
  // REQUIRES: the node has a topology, `partitions` is not empty, and OnOrder() is never called.
  void ConfirmOnly(uint64_t number, std::span<const PartitionId> partitions);

  // These include the work of `indexes`.
  // REQUIRES of Settle(): the replicas have not changed since Replicas::Collect().
  void Settle();
  [[nodiscard]] bool HasWork() const {
    return indexes_.has_questions() || !own_.empty() || (unanswered_ > 0 && CanAdvance());
  }
  [[nodiscard]] Instant NextWakeAt() const {
    return unanswered_ > 0 ? FirstTimeout() : Instant::max();
  }

  // The answers to this shard's orders. Other shards get theirs as messages.
  [[nodiscard]] std::vector<Confirmation> TakeOwn() { return std::exchange(own_, {}); }

 private:
  using Orders = std::vector<uint64_t>;  // Their numbers.
  struct Applying {
    Orders orders;
    Instant until;
    Confirmation answer = {};
    std::vector<Commit> unapplied = {};
  };

  [[nodiscard]] bool CanAdvance() const;
  [[nodiscard]] Instant FirstTimeout() const;
  [[nodiscard]] bool CanRead(const Commit& commit) const;
  [[nodiscard]] bool IsApplied(const Commit& commit) const;
  void AskPeers();
  [[nodiscard]] std::vector<NodeId> PeersToAsk() const;
  void Apply(Orders orders, const std::vector<Commit>& commits);
  [[nodiscard]] bool TryFinish(Applying& applying);
  void Reply(const Orders& orders, Confirmation answer);

  const Context& context_;
  Effects& effects_;
  const std::optional<Peers>& peers_;
  std::optional<Replicas>& replicas_;
  const Expiry& expiry_;
  ReadIndexes& indexes_;

  Orders waiting_;  // For the next question: an earlier one may miss a write that they must see.
  Orders asking_;
  // The partitions that these two lists name, by number and in order. Empty means all.
  std::vector<bool> waiting_for_;
  std::vector<PartitionId> asking_for_;
  Instant asking_until_;
  std::vector<Applying> applying_;  // Each has an unapplied commit.
  uint64_t unanswered_ = 0;         // The orders in these three lists.
  std::vector<Confirmation> own_;
  uint64_t next_question_;
};

}  // namespace kvd::node

// Decides which request may use a key next. It has a copy of the open transactions of each local
// replica, in step with the applied index. For each partition that is owned here it has a queue of
// claims, in order of age.
//
// A claim waits for conflicting intents and for older claims. It breaks the holds of younger reads,
// and asks younger transactions to yield. This is wound-wait: no cycle of waits lasts, and the
// oldest request proceeds. The queue only spares entries and keeps order: the applier tests the
// locks itself. A partition without transactions and claims has no state here.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "common/clock.h"
#include "common/lookup_map.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/request_table.h"
#include "server/node/locks/claim.h"
#include "server/node/locks/queue_pace.h"
#include "server/node/peers/clocks.h"
#include "server/node/replicas/replicas.h"
#include "server/partition/transactions.h"

namespace kvd::node {

class LockTable {
 public:
  // The home of an intent is asked about it after this time, and then again and again.
  static constexpr Duration kAskAfter = std::chrono::milliseconds(100);

  // In multiples of lapse(): for how long a reservation can be renewed, which is also the longest
  // that a writer waits for any reservations, and for how long a reservation waits for its
  // turn. A firm reservation lasts for the former after each renewal.
  static constexpr int kLongestReservation = 5;
  static constexpr int kLongestWaitToReserve = 8;

  // The claims of a partition, by the age and the ticket of their requests.
  using Place = std::pair<Age, Ticket>;
  using Queue = std::map<Place, Claim>;

  // A write or a Prepare must now be proposed or removed, before any other event. A hold may read.
  struct Turn {
    Claim::Kind kind;
    Ticket ticket;
  };

  LockTable(const Context& context, RequestTable& requests, const std::optional<Replicas>& replicas,
            const Clocks& clocks)
      : context_(context), requests_(requests), replicas_(replicas), clocks_(clocks) {}

  [[nodiscard]] bool empty() const { return partitions_.empty(); }

  // The replica has applied entries. `open`: as in partition::Applied.
  void OnApplied(PartitionId partition, const partition::SharedTransactions& open);

  // The replica was started or removed, or has installed a snapshot. REQUIRES: it has no claims.
  void OnReplaced(PartitionId partition, const partition::SharedTransactions& open);

  [[nodiscard]] const partition::Transactions& Of(PartitionId partition) const;
  // When this replica learned of the intent with this vote. REQUIRES: Of() has it.
  [[nodiscard]] Instant Since(PartitionId partition, Index vote) const {
    return partitions_.at(partition).inquiries.at(vote).since;
  }

  [[nodiscard]] const Queue& QueueOf(PartitionId partition) const;
  [[nodiscard]] std::vector<PartitionId> WithRecords() const;

  // An age that is younger than all that this shard has seen.
  [[nodiscard]] Age NewAge();

  // Unless the request has one: the age of its reservation, or a new one.
  void GiveAge(Request& request);

  // Whether a write has to be queued before it is proposed. With a `reservation` it passes that and
  // the younger waiters, and must then call BreakReservation() as it is proposed.
  [[nodiscard]] bool IsInTheWay(PartitionId partition, std::span<const KeyWrite> writes,
                                const Age& reservation = {}) const;

  // Queues the request's claim, or replaces it. Gives the request an age if it has none. A claim
  // that is not granted ends with its request. REQUIRES: the partition is owned here.
  void Enqueue(PartitionId partition, Ticket ticket, Claim claim);

  // The partitions that have got a claim since the last call, in any order and with repetitions.
  [[nodiscard]] std::vector<PartitionId> TakeClaimed() { return std::exchange(claimed_, {}); }

  // Lets Prepares pass the intent with this vote. They get into the log behind its Finish, so the
  // applier has removed it when it tests their locks. An intent that was asked to yield is not
  // passed. REQUIRES: Of() has it.
  void OnFinishProposed(PartitionId partition, Index vote);

  // nullptr if there is no such claim, or no longer.
  [[nodiscard]] Claim* Find(PartitionId partition, const Place& place);
  void Remove(PartitionId partition, const Place& place);

  // Restarts the time after which a granted hold or reservation lapses.
  void Renew(Claim& claim) const;
  void BreakReservation(PartitionId partition, const Age& age);
  void EndReservation(PartitionId partition, const Age& age);

  // Whether the reservation has waited for another writer, or keeps one waiting.
  [[nodiscard]] bool IsContended(PartitionId partition, const Place& place) const;

  // Drops the partition's claims, and returns their requests that are in the stage kQueued.
  [[nodiscard]] std::vector<Ticket> Clear(PartitionId partition);

  // The waiting Prepares, Decides and holds, whose requests may keep keys of other partitions from
  // use.
  [[nodiscard]] std::vector<std::pair<PartitionId, Place>> WaitingParts() const;

  // The waiters whose turn would come too late. If they stayed, each would take its keys just
  // before its deadline, and none would finish.
  [[nodiscard]] std::vector<std::pair<PartitionId, Place>> Latecomers() const;

  // How long a hold or a pause may keep writers waiting. It grows with distance and slow disks.
  [[nodiscard]] Duration lapse() const;

  // Lets grants lapse, and finds the intents to ask about. Call every few milliseconds.
  void Tick();

  [[nodiscard]] bool HasWork() const { return !changed_.empty() || !questions_.empty(); }
  [[nodiscard]] std::vector<Turn> TakeTurns();
  [[nodiscard]] std::vector<Ask> TakeQuestions() { return std::exchange(questions_, {}); }

  [[nodiscard]] LockLoad Load() const;

 private:
  struct Inquiry {
    Instant since;
    Instant ask_at;
    bool must_yield = false;
    bool is_finish_proposed = false;  // By this owner, in its present term.
  };
  struct Partition {
    partition::Transactions open;
    std::map<Index, Inquiry> inquiries;  // One for each intent, by its vote.
    Queue queue;
    QueuePace pace;
  };

  void Review(PartitionId id, Partition& partition, std::vector<Turn>& turns);
  [[nodiscard]] bool IsOver(const Place& place, const Claim& claim) const;
  [[nodiscard]] bool MeetsIntent(PartitionId id, Partition& partition, const Place& place,
                                 const Claim& claim);
  [[nodiscard]] bool Grant(PartitionId id, Partition& partition, const Age& age, Claim& claim);
  void Witness(const Age& age);
  void AskAbout(PartitionId id, const partition::Intent& intent, Inquiry& inquiry);
  [[nodiscard]] Instant NextQuestion() const;

  const Context& context_;
  RequestTable& requests_;
  const std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  const Clocks& clocks_;
  LookupMap<PartitionId, Partition> partitions_;
  absl::btree_set<PartitionId> changed_;  // The partitions whose queues have to be reviewed.
  std::vector<PartitionId> claimed_;
  std::vector<Ask> questions_;
  uint64_t last_stamp_ = 0;
  bool is_used_ = false;
};

}  // namespace kvd::node

// The coordinator of two-phase commit with presumed abort, for the transactions whose home is owned
// here. Wound-wait prevents deadlock. Attempts live in memory only. One that is neither here nor in
// a record of the home is aborted, so a new owner needs to know nothing of them.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/node/barrier/pauses.h"
#include "server/node/barrier/range_check.h"
#include "server/node/barrier/read_barrier.h"
#include "server/node/core/counts.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"
#include "server/node/requests/write_executor.h"
#include "server/node/transactions/finisher.h"

namespace kvd::node {

class Coordinator final : public Executor {
 public:
  static constexpr size_t kMaxOpen = 1024;  // The attempts and records of one home.

  Coordinator(const ShardParts& shard, Finisher& finisher, WriteExecutor& writes,
              ReadBarrier& barrier, const Pauses& pauses)
      : shard_(shard), finisher_(finisher), writes_(writes), barrier_(barrier), pauses_(pauses) {}

  void Execute(Ticket ticket, Request& request) override;
  void OnReplicaRemoved(PartitionId partition) override { OnOwnershipLost(partition); }

  // Takes the turn of a Decide that has waited for the counters of its appends.
  void OnTurn(Ticket ticket);

  // Answers an Ask. REQUIRES: this node reigns over the attempt's home.
  [[nodiscard]] TxnStatus Answer(const Ask& question);

  // Call when the LockTable has followed the entries.
  void OnApplied(PartitionId home);
  void OnOwnershipLost(PartitionId home);

  void AddTo(Counts& counts) const;

 private:
  enum class State : uint8_t {
    kPreparing,  // It waits for votes, a range check or a turn. Either other state may follow.
    kDeciding,   // The commit is proposed. kAborting follows if its entry does not commit it.
    kAborting,   // The intents are being removed.
  };

  struct Running {
    Ticket ticket;
    RequestId id;
    Term term = 0;
    State state = State::kPreparing;
    std::set<PartitionId> partitions = {};  // Those that have an intent, or may get one.
    std::map<PartitionId, partition::Mutation> unsent = {};  // The parts that await a range's turn.
    std::optional<Errand> end_of_range_turn = {};  // Set if the attempt itself has asked for one.
    std::vector<partition::Vote> votes = {};
    std::optional<partition::Mutation> unprepared = {};  // The home's items, kept for the Decide.
    Index decide = 0;                                    // The entry that proposes the commit.
    partition::Mutation appends = {};  // Those that go into the Decide without being prepared.
    std::optional<LockTable::Place> turn = {};  // Set while the Decide waits in the home's queue.
    std::optional<BarrierId> check = {};        // Set once the ranges are being checked.
    bool is_checked = false;
    bool is_first = false;          // Its request has had no earlier attempt here.
    std::vector<Ticket> next = {};  // Requests with the same id, which go on when this has ended.

    void CheckState(State expected) const;
  };
  using Attempts = std::map<Attempt, Running>;

  [[nodiscard]] Running* FindRunning(PartitionId home, const RequestId& id);
  [[nodiscard]] std::optional<Refusal> RefuseMore(PartitionId home) const;
  void Begin(Ticket ticket, Request& request, std::map<PartitionId, partition::Mutation> parts);
  void OnRangeTurn(const Attempt& attempt, ErrandReply&& reply);
  void PrepareAll(Attempts::iterator running, const Request& request);
  void Prepare(Attempts::iterator running, PartitionId partition, partition::Mutation items);
  void OnVote(const Attempt& attempt, PartitionId partition, ErrandReply&& reply);
  void OnAllVotes(Attempts::iterator running, const Request& request);
  void AwaitTurn(Attempts::iterator running, const Request& request,
                 std::vector<KeyWrite> locked_events);
  void LeaveQueue(Attempts::iterator running);
  void CheckRanges(Attempts::iterator running, const Request& request);
  void OnChecked(const Attempt& attempt, RangeCheckPurpose::Outcome outcome);
  void Decide(Attempts::iterator running, partition::Decision decision);
  void Abort(Attempts::iterator running);
  void OnAborted(const Attempt& attempt, PartitionId partition);
  void End(Attempts::iterator running);

  const ShardParts& shard_;
  Finisher& finisher_;
  WriteExecutor& writes_;
  ReadBarrier& barrier_;
  const Pauses& pauses_;
  Attempts attempts_;
  uint64_t last_number_ = 0;
  uint64_t committed_ = 0;
  uint64_t yields_ = 0;
};

}  // namespace kvd::node

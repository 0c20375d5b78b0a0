// The node's part in expiry: which time an owner proposes, and when expired keys and old
// request ids are deleted.
// Whether a key has expired is decided only by the time in the partition's log, see
// server/partition/README.md.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/lookup_map.h"
#include "common/refusal.h"
#include "common/status.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/expiry/sweep_pace.h"
#include "server/node/peers/clocks.h"
#include "server/node/replicas/replicas.h"
#include "server/partition/expiry_index.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

// Metadata key that marks a refusal as caused by clock skew. Nodes do not retry such a request.
inline constexpr char kClocksApart[] = "clocks_apart_ms";

class Expiry {
 public:
  Expiry(const Context& context, Effects& effects, std::optional<Replicas>& replicas,
         const Clocks& clocks)
      : context_(context), effects_(effects), replicas_(replicas), clocks_(clocks) {}

  // Start and stop tracking a local replica. `time`: the partition time that it has applied.
  void AddPartition(PartitionId partition, UnixMillis time);
  void RemovePartition(PartitionId partition) { partitions_.erase(partition); }

  // The timestamp of the last applied entry. This and Now() return 0 without a time or a replica.
  [[nodiscard]] UnixMillis TimeOf(PartitionId partition) const;

  // The timestamp for the partition's next log entry: the latest time that the clocks of a majority
  // of the voters have reached. If the log's timestamps are already ahead of that, they keep
  // advancing at 99 % of real time, so that keys still expire while the clocks catch up.
  [[nodiscard]] UnixMillis Now(PartitionId partition) const;

  // The time against which a read checks whether a key may have expired. It is Now(), except that a
  // follower assumes that voters with unknown clocks have its own time. Otherwise it could return a
  // key that other replicas have already seen expire.
  [[nodiscard]] UnixMillis NowForReads(PartitionId partition) const;

  // Returns why the owner cannot set the expiry times that `mutation` asks for, or nullopt.
  [[nodiscard]] std::optional<Refusal> Refuse(PartitionId partition,
                                              const partition::Mutation& mutation) const;

  // Advances the log's timestamp by proposing an empty entry, unless it has reached `time`. No-op
  // while such an entry is in flight or this node cannot propose, so waiting callers must retry.
  void CatchUp(PartitionId partition, UnixMillis time);

  // Whether a key of the partition may expire by `time`, although the log's time is earlier.
  [[nodiscard]] bool IsBehind(PartitionId partition, UnixMillis time) const;

  // Tracks newly applied entries. Returns true if reads that wait for CatchUp() should retry.
  [[nodiscard]] bool OnApplied(const partition::Applied& applied);
  void OnInstalled(PartitionId partition);
  void OnSwept(PartitionId partition, StatusOr<partition::Swept> swept, Duration took);

  // Notes that a local replica has served a request. Sweeps yield if requests are delayed.
  void OnServed(Instant arrived) { pace_.OnServed(context_.now - arrived, context_.now); }
  void SetLacksSpace(bool lacks_space) { pace_.SetLacksSpace(lacks_space); }

  // Starts the next sweep, if one is due.
  void Advance();
  [[nodiscard]] Instant NextWakeAt() const;

  void AddTo(Counts& counts) const;

 private:
  // An entry that was proposed here and is not applied yet. Term 0: there is none.
  struct Proposal {
    Term term = 0;
    Index index = 0;
  };

  struct State {
    UnixMillis time = 0;
    Term term = 0;          // The term of the last entry applied since startup.
    UnixMillis anchor = 0;  // The log timestamp to which ExtrapolatedTime() adds elapsed time.
    Instant anchored = {};  // When `anchor` was applied.
    UnixMillis next_due = partition::kNothingDue;
    Instant sweep_from = Instant::min();
    int sweeps_left = 0;  // How many more sweeps the partition gets before the next one's turn.
    Proposal catching_up = {};
    Proposal clearing = {};
  };

  [[nodiscard]] UnixMillis ExtrapolatedTime(const State& state) const;
  [[nodiscard]] UnixMillis MajorityTime(PartitionId partition, UnixMillis if_unknown) const;
  [[nodiscard]] bool IsInFlight(PartitionId partition, const Proposal& proposal) const;
  [[nodiscard]] Proposal Propose(PartitionId partition, std::vector<std::string> expired);
  void AgeClientsOnNewDay(const partition::Applied& applied, UnixMillis before);
  void SetDue(State& state, UnixMillis due);
  void FindDue();
  void GoOn(PartitionId partition, const State& state);

  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;  // nullopt until the node has a topology.
  const Clocks& clocks_;
  LookupMap<PartitionId, State> partitions_;  // All local replicas except the system group's.
  std::vector<PartitionId> due_;              // Partitions to sweep, the most overdue last.
  Instant find_at_ = Instant::max();          // When to refill `due_` once it is empty.
  std::optional<Instant> sweeping_since_;     // Set while a sweep runs; only one runs at a time.
  SweepPace pace_{context_.shard.count};
  Instant rest_until_ = {};
  uint64_t expired_ = 0;
};

}  // namespace kvd::node

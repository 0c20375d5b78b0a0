// The node's part in expiry: which time an owner proposes, and when expired keys are cleared up. It
// decides nothing. Whether a key has expired is decided by the time in the partition's log, see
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

// In the metadata of a refusal that is about clocks, and that waiting for an owner does not cure.
inline constexpr char kClocksApart[] = "clocks_apart_ms";

class Expiry {
 public:
  Expiry(const Context& context, Effects& effects, std::optional<Replicas>& replicas,
         const Clocks& clocks)
      : context_(context), effects_(effects), replicas_(replicas), clocks_(clocks) {}

  // A replica of the partition is here from now on, with this time applied, or no more.
  void AddPartition(PartitionId partition, UnixMillis time);
  void RemovePartition(PartitionId partition) { partitions_.erase(partition); }

  // The time that is applied here. 0, here and below: there is none, or no replica here.
  [[nodiscard]] UnixMillis TimeOf(PartitionId partition) const;

  // The time that the next entry carries: the latest that a majority of the voters' clocks has
  // reached. If the log is ahead of that, it runs on from there at 99 %, so that TTLs still end.
  [[nodiscard]] UnixMillis Now(PartitionId partition) const;

  // The time by which a read judges whether a key may be over. A follower that has not heard the
  // other clocks goes by its own, because the others may have seen the key expire.
  [[nodiscard]] UnixMillis NowForReads(PartitionId partition) const;

  // Why the owner cannot give keys the ends that `mutation` asks for; nullopt: it can.
  [[nodiscard]] std::optional<Refusal> Refuse(PartitionId partition,
                                              const partition::Mutation& mutation) const;

  // Proposes an empty entry with Now(), unless the partition has reached `time`. Does nothing
  // while such an entry is underway, or if this node cannot propose: callers ask again while they
  // wait.
  void CatchUp(PartitionId partition, UnixMillis time);

  // True: reads that wait for CatchUp() should try again.
  [[nodiscard]] bool OnApplied(const partition::Applied& applied);
  void OnInstalled(PartitionId partition);
  void OnSwept(PartitionId partition, StatusOr<partition::Swept> swept, Duration took);

  // An operation is executed here. Sweeps then leave more time to the next ones.
  void OnRequest() { pace_.OnRequest(context_.now); }

  // Begins the next sweep, if it is time to.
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
    Term term = 0;          // Of the last entry applied since the start.
    UnixMillis anchor = 0;  // A time of the log,
    Instant anchored = {};  // and when it was applied.
    UnixMillis next_due = partition::kNothingDue;
    Instant sweep_from = Instant::min();
    int sweeps_left = 0;  // Of its turn.
    Proposal catching_up = {};
    Proposal clearing = {};
  };

  [[nodiscard]] UnixMillis RunOn(const State& state) const;
  [[nodiscard]] UnixMillis MajorityTime(PartitionId partition, UnixMillis if_unknown) const;
  [[nodiscard]] bool Owns(PartitionId partition) const;
  [[nodiscard]] bool IsUnderway(PartitionId partition, const Proposal& proposal) const;
  [[nodiscard]] Proposal Propose(PartitionId partition, std::vector<std::string> expired);
  void SetDue(State& state, UnixMillis due);
  void FindDue();
  void GoOn(PartitionId partition, const State& state);

  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;  // None before founding.
  const Clocks& clocks_;
  LookupMap<PartitionId, State> partitions_;  // Without the system group.
  std::vector<PartitionId> due_;              // To be swept, the oldest last.
  Instant find_at_ = Instant::max();          // More of them, once these are done.
  std::optional<Instant> sweeping_since_;     // One at a time.
  SweepPace pace_;
  Instant rest_until_ = {};
  uint64_t expired_ = 0;
};

}  // namespace kvd::node

// How much of each thing took place in a run, or in many. The checks of a feature say nothing
// unless the feature was used, so tests look at these counts too.
//
// Pure values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace kvd::simulation {

enum class Count : uint8_t {
  kRuns,
  // Events of the World. They measure a run's work without a clock.
  kSteps,
  kProcesses,

  // Operations of clients that were done, were refused, or have an unknown outcome.
  kDone,
  kRefused,
  kOpen,
  // Histories of keys that were not judged to the end.
  kTooHard,

  // Committed transactions, with atomic reads and complete backups.
  kTransactions,
  // Range checks and pages of snapshots that were judged.
  kRanges,
  // States that atomic watches have shown.
  kStates,
  // Parts that were read and judged.
  kParts,
  // Events that watchers have received.
  kEvents,
  // Events that readers and followers of event logs have received.
  kLogEvents,
  // Calls of EngineClients that were answered.
  kEngineCalls,
  // Jobs that Redis clients have popped.
  kJobs,
  // Changes of a group's members.
  kMoves,
  kReplicationChanges,

  // The remaining counts are of the rare scenarios that regression tests need.

  // A node needed a snapshot, and all nodes would have been ready by the lag that their first
  // shards had heard of.
  kLagUnknownToFirstShard,
  // An owner with a stalled applier lost a partition, and got it back with the same intents open.
  kStalledOwnerReturns,
  // A node without a vote in the system group was asked for jobs, while the first shard of the
  // group's former leader was stuck.
  kSystemLeaderStuck,
  // The cluster recovered after clock drift had understated all round trips of a distant node.
  kRoundTripsUnderstated,

  kEnd,
};

// Trivially copyable, because it is passed between processes as bytes.
class Tally {
 public:
  uint64_t& operator[](Count count) { return counts_.at(std::to_underlying(count)); }
  uint64_t operator[](Count count) const { return counts_.at(std::to_underlying(count)); }

  void Add(const Tally& other) {
    for (size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
  }

 private:
  std::array<uint64_t, std::to_underlying(Count::kEnd)> counts_{};
};

}  // namespace kvd::simulation

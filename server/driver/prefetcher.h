// Keeps the applier from waiting for a slow disk. While Store::is_slow(), a job that needs uncached
// keys or parts is parked until readers have fetched them. Other partitions go on meanwhile.
//
// Readers only warm the caches. A job is parked once, and then runs whatever they have found.
//
// Pure but for the store. Threading: confined to the thread that applies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/types.h"
#include "server/node/core/effects.h"
#include "server/partition/state_machines.h"

namespace kvd::driver {

class Prefetcher {
 public:
  using Place = std::pair<PartitionId, uint64_t>;  // Of a parked job.

  // Call `read` on any thread, and then OnRead(place).
  struct Prefetch {
    Place place;
    std::function<void()> read;
  };

  // `machines` must outlive this object and its reads.
  explicit Prefetcher(const partition::StateMachines& machines) : machines_(machines) {}

  // Takes those of the new `jobs` that have to wait, and puts in those that have waited enough.
  // The applies, installs and drops of a partition keep their order.
  [[nodiscard]] std::vector<Prefetch> Exchange(node::DiskJobs& jobs);

  void OnRead(const Place& place);

 private:
  struct Parked {
    node::DiskJobs job;
    size_t unread = 0;
  };
  using Reads = std::vector<std::function<void()>>;

  [[nodiscard]] Reads ReadsFor(const partition::ApplyJob& job) const;

  // Returns where a job is parked, or `ready_` if it can run now.
  [[nodiscard]] node::DiskJobs& PlaceFor(PartitionId partition, Reads reads = {});
  [[nodiscard]] bool ParkSweep(const partition::SweepJob& job);

  const partition::StateMachines& machines_;
  std::map<Place, Parked> parked_;
  std::map<Place, partition::SweepJob> sweeps_;  // Nothing waits behind these.
  node::DiskJobs ready_;
  std::vector<Prefetch> prefetches_;
  uint64_t last_place_ = 0;
};

}  // namespace kvd::driver

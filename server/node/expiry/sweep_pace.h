// How long a node rests between two sweeps. Expired keys are absent whether they are deleted or
// not, so a backlog harms only the disk, and clients come first. But the backlog must not grow for
// ever: sweeps keep ahead of the writes that add to it.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/clock.h"

namespace kvd::node {

class SweepPace {
 public:
  // Clearing up takes one part in so many of the applier's time.
  static constexpr int kShare = 4;
  static constexpr int kShareBesideClients = 24;
  static constexpr Duration kClientsLinger = std::chrono::milliseconds(100);

  void OnRequest(Instant now) { has_clients_until_ = now + kClientsLinger; }

  // Writes have added so many entries to the expiry index. Each may need two visits.
  void OnFiled(uint64_t entries) { owed_ += 2 * entries; }
  void OnNoBacklog() { owed_ = 0; }

  // The time from the start of a sweep to the start of the next. This sweep stands for the work of
  // `sweeps` like it.
  [[nodiscard]] Duration OnSwept(Duration took, uint64_t entries, uint32_t sweeps, Instant now) {
    owed_ -= std::min(owed_, entries);
    return took * sweeps * (now < has_clients_until_ && owed_ == 0 ? kShareBesideClients : kShare);
  }

 private:
  Instant has_clients_until_ = Instant::min();
  uint64_t owed_ = 0;  // Visits for the entries that were added during a backlog.
};

}  // namespace kvd::node

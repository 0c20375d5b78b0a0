// Paces the sweeps for expired keys. Expired keys are invisible even before they are deleted, so a
// backlog costs only disk space, and clients have priority. But the backlog must not grow forever,
// so sweeps keep ahead of the writes that add to it.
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
  // Sweeps take 1/kShare of the applier's time, or 1/kShareBesideClients while clients are active.
  static constexpr int kShare = 4;
  static constexpr int kShareBesideClients = 8;
  // A sweep of so many entries is part of a mass expiry. That is urgent only on a full disk.
  static constexpr uint64_t kFullSweep = 64;
  static constexpr int kShareOfFullSweeps = 64;
  static constexpr Duration kClientsLinger = std::chrono::milliseconds(100);

  void OnRequest(Instant now) { has_clients_until_ = now + kClientsLinger; }
  void SetLacksSpace(bool lacks_space) { lacks_space_ = lacks_space; }

  // Records that writes added `entries` to the expiry index. Sweeps may have to read each twice.
  void OnFiled(uint64_t entries) { owed_ += 2 * entries; }
  void OnNoBacklog() { owed_ = 0; }

  // Records a sweep that read `entries` of the expiry index, and returns the time from its start to
  // the start of the next sweep. Its cost is taken to be `sweeps` times `took`.
  [[nodiscard]] Duration OnSwept(Duration took, uint64_t entries, uint32_t sweeps, Instant now) {
    owed_ -= std::min(owed_, entries);
    if (now >= has_clients_until_ || owed_ > 0) return took * sweeps * kShare;
    const bool can_wait = entries >= kFullSweep && !lacks_space_;
    return took * sweeps * (can_wait ? kShareOfFullSweeps : kShareBesideClients);
  }

 private:
  Instant has_clients_until_ = Instant::min();
  // How many expiry index entries sweeps must still read to keep up with writes during a backlog.
  uint64_t owed_ = 0;
  bool lacks_space_ = false;
};

}  // namespace kvd::node

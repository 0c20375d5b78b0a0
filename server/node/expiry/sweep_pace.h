// Paces the sweeps for expired keys. Expired keys are invisible even before they are deleted, so a
// backlog costs only disk space, and clients have priority. But the backlog must not grow forever,
// so sweeps keep ahead of the writes that add to it.
//
// Sweeps yield by the total delay of requests per second. A few quick requests do not slow them.
// Many requests do, and so do a few that wait for slow sweeps.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace kvd::node {

class SweepPace {
 public:
  // Each of the node's `shards` has its own pace, and sees its part of the requests.
  explicit SweepPace(uint32_t shards) : shards_(shards) {}

  // Records a request that a local replica has served.
  void OnServed(Duration latency, Instant now);
  void SetLacksSpace(bool lacks_space) { lacks_space_ = lacks_space; }

  // Records that writes added `entries` to the expiry index. Sweeps may have to read each twice.
  void OnFiled(uint64_t entries) { owed_ += 2 * entries; }
  void OnNoBacklog() { owed_ = 0; }

  // Records a sweep that read `entries` of the expiry index and takes `cost` of the applier's time.
  // Returns the time from its start to the start of the next sweep.
  [[nodiscard]] Duration OnSwept(Duration cost, uint64_t entries, Instant now);

 private:
  void AdvanceWindow(Instant now);

  // How far sweeps yield, from 0 to 100.
  [[nodiscard]] int64_t YieldPercent() const;

  uint32_t shards_;
  Duration mean_cost_{};  // Of recent sweeps.
  Instant window_ends_at_{};
  Duration delay_{};  // The sum over the requests of the current window.
  Duration previous_delay_{};
  // How many expiry index entries sweeps must still read to keep up with writes during a backlog.
  uint64_t owed_ = 0;
  bool lacks_space_ = false;
};

}  // namespace kvd::node

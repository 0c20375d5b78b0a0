// Has the free disk space measured, periodically and after enough writes of all appliers together.
// A small disk can fill up within a second, so the less space is free, the fewer bytes may be
// written between measurements. Any applier measures, so one that is held up hides nothing.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <utility>

#include "common/clock.h"
#include "common/status.h"
#include "server/node/core/messages.h"
#include "server/partition/state_machines.h"
#include "server/topology/silence.h"

namespace kvd::runtime {

struct DiskUsage {
  uint64_t used_bytes = 0;   // The size of this node's files.
  topology::Disk disk = {};  // The capacity and usage of the whole file system.
  node::Headroom headroom = {};
  Status damage = {};        // Not OK if the store has found corrupt data.
  bool was_damaged = false;  // See StoreOnDisk::was_damaged().
};

class DiskMeter {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  // Gets the totals of all shards. Called by one thread at a time, with no lock held.
  using Measure = std::function<DiskUsage(const partition::StateTotals&)>;

  explicit DiskMeter(Measure measure) : measure_(std::move(measure)) {}

  // Returns whether enough was written for a measurement.
  [[nodiscard]] bool AddWritten(uint64_t bytes) {
    return (unmeasured_bytes_ += bytes) >= measure_after_;
  }

  void SetTotals(uint32_t shard, const partition::StateTotals& totals);
  void MeasureIfDue(Instant now);

 private:
  static constexpr uint64_t kLeastStep = uint64_t{1} << 20U;

  const Measure measure_;
  std::atomic<uint64_t> unmeasured_bytes_ = 0;
  std::atomic<uint64_t> measure_after_ = kLeastStep;
  std::mutex mu_;                                      // Guards all below.
  std::map<uint32_t, partition::StateTotals> totals_;  // By shard.
  Instant measure_at_ = Instant::min();
  bool is_measuring_ = false;
};

}  // namespace kvd::runtime

// The appliers of a node, one for each shard, and what they share: the flushes of the store, the
// measurements of the disk, and the readers that prefetch.
//
// A dropped replica or an installed snapshot is reported only after a flush that began after it.
// The log is truncated by what the store says is durable, however far applying has got meanwhile.
//
// Owns: the appliers and their readers. Threading: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/runtime/applier_thread.h"
#include "server/runtime/disk_meter.h"
#include "server/runtime/flush_schedule.h"
#include "server/runtime/reader_pool.h"

namespace kvd::runtime {

class Appliers {
 public:
  // Called on any thread. on_done and on_applied are called by several at once.
  struct Callbacks {
    std::function<void(driver::Reports)> on_done;
    std::function<void(DiskUsage)> on_disk;
    DiskMeter::Measure measure_disk;

    // The node must stop. Called at most once.
    std::function<void(Status)> on_fatal;

    // Gets the time that it took to apply a batch of entries.
    std::function<void(Duration)> on_applied = {};
  };

  // `machines`, `log` and `clock` must outlive this object. REQUIRES: `machines` has an element for
  // each shard, all on one store.
  Appliers(std::span<partition::StateMachines> machines, const storage::Log& log,
           const Clock& clock, FlushEvery flush_every, Callbacks callbacks);

  // Finishes the queued jobs that are not parked, ends the threads, and flushes.
  ~Appliers();
  Appliers(const Appliers&) = delete;
  Appliers& operator=(const Appliers&) = delete;

  void Do(uint32_t shard, node::DiskJobs&& jobs) { threads_[shard]->Do(std::move(jobs)); }

 private:
  [[nodiscard]] DiskUsage Measure(const partition::StateTotals& totals);
  void RunFlush(FlushSchedule::Flush flush);
  [[nodiscard]] Status LastFlush();
  void Fail(const Status& status);

  const std::span<partition::StateMachines> machines_;
  const Clock& clock_;
  const Callbacks callbacks_;
  FlushSchedule flushes_;
  DiskMeter meter_;
  ReaderPool readers_;
  std::atomic<bool> has_failed_ = false;
  std::vector<std::unique_ptr<ApplierThread>> threads_;
};

}  // namespace kvd::runtime

// The thread that runs the driver::DiskWorker of one shard, so that the shard never waits for the
// disk. It leaves the reads of snapshots, and those of a driver::Prefetcher, to readers. Between
// batches it measures the disk or starts a flush, if that is due for the node (appliers.h).
//
// Owns: its thread, and one more during a flush that it has started. Threading: Do() and
// OnFlushed() on any thread, all else on its owner's.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <span>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/driver/disk_worker.h"
#include "server/driver/prefetcher.h"
#include "server/runtime/disk_meter.h"
#include "server/runtime/flush_schedule.h"
#include "server/runtime/queue.h"
#include "server/runtime/reader_pool.h"
#include "server/runtime/yielder.h"

namespace kvd::runtime {

class ApplierThread final : private driver::DiskWorker {
 public:
  using Flush = FlushSchedule::Flush;

  // What the appliers of a node have in common. Appliers::Callbacks explains the callbacks.
  struct Shared {
    FlushSchedule& flushes;
    DiskMeter& meter;
    ReaderPool& readers;
    std::function<void(Flush)> run_flush;
    std::function<void(driver::Reports)> on_done;
    std::function<void(Status)> on_fatal;
    std::function<void(Duration)> on_applied;
  };

  // All references must outlive this object.
  ApplierThread(uint32_t shard, partition::StateMachines& machines, const storage::Log& log,
                const Clock& clock, Shared shared);

  void Start();

  // Finishes the queued jobs that are not parked, and ends its threads. Required after Start().
  void Stop();

  void Do(node::DiskJobs&& jobs) { jobs_.Push(std::move(jobs)); }
  void OnFlushed(Flush flush) { jobs_.Push(flush); }

  // Reports what `flush` has made durable. Its owner may call this only after Stop().
  [[nodiscard]] Status ReportFlushed(Flush flush);

 private:
  using Queued = std::variant<node::DiskJobs, driver::Prefetcher::Place, Flush>;

  StatusOr<std::vector<partition::Applied>> Apply(
      std::span<const partition::ApplyJob> jobs) override;

  void Run();
  [[nodiscard]] Status WorkOff(std::vector<Queued> queued);
  void HoldUntilFlushed(driver::Report report);
  [[nodiscard]] partition::AfterExpiredKey YieldWhileIdle(Yielder& yielder);
  void SweepAndReport(const partition::SweepJob& job);
  void MeasureIfDue(Instant now);
  void FlushIfDue(Instant now);

  const uint32_t shard_;
  const Clock& clock_;
  const Shared shared_;
  Queue<Queued> jobs_;
  driver::Prefetcher prefetcher_;
  Instant measure_at_;
  Instant flush_at_ = Instant::max();
  uint64_t applied_bytes_ = 0;                     // Of the entries of the current batch.
  uint64_t written_bytes_ = 0;                     // The same, and its chunks of snapshots.
  std::map<uint64_t, driver::Reports> unflushed_;  // By the number of the flush that they wait for.
  std::future<void> flushing_;
  std::thread thread_;
};

}  // namespace kvd::runtime

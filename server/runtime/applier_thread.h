// The thread that runs the driver::DiskWorker, so that no shard waits for the disk. It leaves
// the reads of snapshots, and those of a driver::Prefetcher, to readers of its own.
//
// It also has the store flushed by another thread: after a number of bytes and at intervals, so
// that the log can be truncated and a start after a crash has little to apply again, and after an
// installed snapshot or a dropped replica. And it measures the free space of the disk.
//
// Owns: its thread, its readers, and one more during a flush. Threading: thread-safe.
#pragma once

#include <functional>
#include <future>
#include <span>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/driver/disk_worker.h"
#include "server/driver/prefetcher.h"
#include "server/runtime/queue.h"
#include "server/runtime/reader_pool.h"
#include "server/runtime/yielder.h"

namespace kvd::runtime {

struct DiskUsage {
  uint64_t used_bytes = 0;   // The size of this node's files.
  topology::Disk disk = {};  // The capacity and usage of the whole file system.
  node::Headroom headroom = {};
  Status damage = {};  // Not OK if the store has found corrupt data.
};

class ApplierThread final : private driver::DiskWorker {
 public:
  // Called on the applier thread; on_done also by its readers. After on_fatal nothing more is
  // applied.
  struct Callbacks {
    std::function<void(driver::Reports)> on_done;
    std::function<void(std::vector<driver::Flushed>)> on_flushed;
    std::function<void(DiskUsage)> on_disk;
    std::function<DiskUsage()> measure_disk;
    std::function<void(Status)> on_fatal;

    // Gets the time that it took to apply a batch of entries.
    std::function<void(Duration)> on_applied = {};
  };

  // The store is flushed and the log truncated after `interval` or `bytes`, whichever comes first.
  struct FlushEvery {
    Duration interval = std::chrono::seconds(60);
    uint64_t bytes = uint64_t{32} << 20U;  // Counts the bytes of applied entries.
  };

  // All reference arguments must outlive this object.
  ApplierThread(partition::StateMachines& machines, const storage::Log& log, const Clock& clock,
                FlushEvery flush_every, Callbacks callbacks);

  // Finishes the queued jobs that are not parked, flushes, then ends the thread.
  ~ApplierThread() override;

  void Do(node::DiskJobs jobs) { jobs_.Push(std::move(jobs)); }

 private:
  struct FlushEnded {};
  using Queued = std::variant<node::DiskJobs, driver::Prefetcher::Place, FlushEnded>;

  StatusOr<std::vector<partition::Applied>> Apply(
      std::span<const partition::ApplyJob> jobs) override;

  void Run();
  [[nodiscard]] Status WorkOff(std::vector<Queued> queued);
  [[nodiscard]] partition::AfterExpiredKey YieldWhileIdle(Yielder& yielder);
  void SweepAndReport(const partition::SweepJob& job);
  [[nodiscard]] Instant NextFlush() const;
  void MeasureIfDue();
  void FlushIfDue();
  [[nodiscard]] Status EndFlush();
  [[nodiscard]] Status LastFlush();

  const Clock& clock_;
  const FlushEvery flush_every_;
  const Callbacks callbacks_;
  Queue<Queued> jobs_;
  driver::Prefetcher prefetcher_;
  ReaderPool readers_;
  Instant measure_at_;                  // When the disk is measured next.
  uint64_t measure_after_ = 0;          // Measure early once this many bytes were written.
  uint64_t unmeasured_bytes_ = 0;       // Bytes written since the disk was last measured.
  uint64_t unflushed_bytes_ = 0;        // Bytes applied since the last flush began.
  driver::Reports unflushed_;           // Job results that are reported after the next flush.
  Instant report_at_ = Instant::max();  // When to flush so that `unflushed_` can be reported.
  Instant truncate_at_;                 // When to flush next in order to truncate the log.
  std::future<Status> flushing_;        // The result of the flush in progress; invalid if none.
  driver::Reports being_flushed_;       // Job results that wait for the flush in progress.
  bool truncating_ = false;             // The flush in progress lets the log be truncated.
  std::thread thread_;
};

}  // namespace kvd::runtime

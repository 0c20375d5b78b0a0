// The thread that reads the pages of scans and of watchers that catch up, one after the other, so
// that they delay neither the shards nor the applier. It shares a backlog of short pages with a
// helper, which is a ScanThread too.
//
// Owns: its thread and its helpers. Threading: thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "server/driver/report.h"
#include "server/node/core/scan_work.h"
#include "server/partition/reads/scan_read.h"
#include "server/partition/reads/scan_snapshots.h"
#include "server/runtime/queue.h"
#include "server/runtime/yielder.h"
#include "server/storage/log.h"
#include "server/storage/store.h"

namespace kvd::runtime {

class ScanThread {
 public:
  // The time limit for reading one page of a scan, which then ends early; see partition::ScanPace.
  static constexpr Duration kTimePerPage = std::chrono::milliseconds(50);

  // Short pages are read undisturbed for this long, and reported together.
  static constexpr Duration kTimePerBatch = std::chrono::microseconds(500);

  // Pages are a backlog if they would take this long.
  static constexpr Duration kBacklog = std::chrono::milliseconds(4);

  // Receives the result of each job, once, on any of the threads.
  using OnDone = std::function<void(driver::Reports)>;
  using Job = std::variant<node::ScanJob, node::EventsJob>;

  // All reference arguments must outlive this object.
  ScanThread(const storage::Store& store, const storage::Log& log, const Clock& clock,
             const std::atomic<bool>& disk_full, OnDone on_done, uint32_t helpers = 0,
             std::function<void()> yield = std::this_thread::yield);

  // Drops what is queued, and ends the thread.
  ~ScanThread();

  void Do(Job job) { jobs_.Push(std::move(job)); }

 private:
  void Run();
  void WorkOff(std::vector<Job> jobs);
  // Gives the helper the later part of the jobs, and returns the others.
  [[nodiscard]] std::span<Job> Share(std::span<Job> jobs);
  [[nodiscard]] driver::Report Read(node::ScanJob& job);
  [[nodiscard]] driver::Report Read(node::EventsJob& job);
  [[nodiscard]] partition::ScanPace PaceFor(Instant deadline, Duration undisturbed = {});

  const storage::Store& store_;
  const storage::Log& log_;
  partition::ScanSnapshots snapshots_;  // Used only by the scan thread.
  const Clock& clock_;
  // One for all jobs. On a busy machine, a yield for each small job would starve the scans.
  Yielder yielder_;
  const std::atomic<bool>& disk_full_;
  const OnDone on_done_;
  const uint32_t helpers_;
  std::unique_ptr<ScanThread> helper_;  // From the first backlog on. It has the other helpers.
  Queue<Job> jobs_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

// A ScanThread for the short pages of each shard. The first one also does all other jobs.
class ScanThreads {
 public:
  ScanThreads(const storage::Store& store, const storage::Log& log, const Clock& clock,
              const std::atomic<bool>& disk_full, const ScanThread::OnDone& on_done,
              uint32_t shards);

  void Do(ScanThread::Job job);

 private:
  std::vector<std::unique_ptr<ScanThread>> threads_;
};

}  // namespace kvd::runtime

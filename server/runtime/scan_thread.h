// The thread that reads the pages of scans, one after the other, so that they delay neither the
// shards nor the applier.
//
// Owns: its thread. Threading: thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "common/clock.h"
#include "common/status.h"
#include "server/node/core/scan_work.h"
#include "server/partition/scan_read.h"
#include "server/partition/scan_snapshots.h"
#include "server/runtime/queue.h"
#include "server/storage/store.h"

namespace kvd::runtime {

class ScanThread {
 public:
  // The time limit for reading one page of a scan, which then ends early; see partition::ScanPace.
  static constexpr Duration kTimePerPage = std::chrono::milliseconds(50);

  // Receives the result of each job, once, on the scan thread.
  using OnDone = std::function<void(node::Ticket, StatusOr<partition::ScanRead>)>;

  // All reference arguments must outlive this object.
  ScanThread(const storage::Store& store, const Clock& clock, const std::atomic<bool>& disk_full,
             OnDone on_done);

  // Drops what is queued, and ends the thread.
  ~ScanThread();

  void Do(node::ScanJob job) { jobs_.Push(std::move(job)); }

 private:
  void Run();
  [[nodiscard]] StatusOr<partition::ScanRead> Read(const node::ScanJob& job);

  partition::ScanSnapshots snapshots_;  // Used only by the scan thread.
  const Clock& clock_;
  const std::atomic<bool>& disk_full_;
  const OnDone on_done_;
  Queue<node::ScanJob> jobs_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace kvd::runtime

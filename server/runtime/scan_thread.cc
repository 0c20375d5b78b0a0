#include "server/runtime/scan_thread.h"

#include <algorithm>

#include "server/runtime/thread_name.h"
#include "server/runtime/yielder.h"

namespace kvd::runtime {

ScanThread::ScanThread(const storage::Store& store, const Clock& clock,
                       const std::atomic<bool>& disk_full, OnDone on_done)
    : snapshots_(store),
      clock_(clock),
      disk_full_(disk_full),
      on_done_(std::move(on_done)),
      thread_([this] { Run(); }) {}

ScanThread::~ScanThread() {
  stopping_ = true;
  jobs_.Close();
  thread_.join();
}

void ScanThread::Run() {
  NameThread("kvd-scan");
  while (!stopping_) {
    snapshots_.Advance(clock_.Now(), disk_full_);
    for (const node::ScanJob& job : jobs_.TakeAll(snapshots_.NextWakeAt())) {
      if (!stopping_) on_done_(job.ticket, Read(job));
    }
  }
}

// Reads one page of a scan. Spends at most half the time left until the job's deadline, so that a
// client with a short timeout gets a short page instead of none.
StatusOr<partition::ScanRead> ScanThread::Read(const node::ScanJob& job) {
  const Instant begun = clock_.Now();
  if (begun >= job.deadline) return partition::ScanRead();
  const Instant late = begun + std::min(kTimePerPage, (job.deadline - begun) / 2);
  Yielder yielder(clock_, begun);
  const partition::ScanPace pace{.is_late = [&] { return clock_.Now() >= late; },
                                 .between_steps = [&] { yielder.YieldIfDue(); }};
  return snapshots_.Read(job.query, job.sources, pace, begun);
}

}  // namespace kvd::runtime

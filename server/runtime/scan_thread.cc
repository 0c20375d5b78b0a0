#include "server/runtime/scan_thread.h"

#include <algorithm>

#include "server/partition/reads/watch_read.h"
#include "server/runtime/thread_name.h"
#include "server/runtime/yielder.h"

namespace kvd::runtime {

ScanThread::ScanThread(const storage::Store& store, const storage::Log& log, const Clock& clock,
                       const std::atomic<bool>& disk_full, OnDone on_done)
    : store_(store),
      log_(log),
      snapshots_(store),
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
    for (Job& job : jobs_.TakeAll(snapshots_.NextWakeAt())) {
      if (!stopping_) on_done_(std::visit([this](auto& one) { return Read(one); }, job));
    }
  }
}

// A read takes at most half the time left until its deadline, so that a client with a short timeout
// gets a short page instead of none.
partition::ScanPace ScanThread::PaceFor(Instant deadline) const {
  const Instant begun = clock_.Now();
  const Instant late = begun + std::min(kTimePerPage, (deadline - begun) / 2);
  return {.is_late = [this, late] { return clock_.Now() >= late; },
          .between_steps = [yielder = Yielder(clock_, begun)]() mutable { yielder.YieldIfDue(); }};
}

driver::Report ScanThread::Read(node::ScanJob& job) {
  const Instant now = clock_.Now();
  if (now >= job.deadline) return driver::ScanResult{job.ticket, partition::ScanRead()};
  return driver::ScanResult{job.ticket,
                            snapshots_.Read(job.query, job.sources, PaceFor(job.deadline), now)};
}

driver::Report ScanThread::Read(node::EventsJob& job) {
  if (clock_.Now() >= job.deadline) {
    return driver::EventsResult{job.ticket, partition::WatchPage{.behind = true}};
  }
  return driver::EventsResult{job.ticket,
                              partition::ReadEvents(store_, log_, job.query, std::move(job.cursors),
                                                    job.max_bytes, PaceFor(job.deadline))};
}

}  // namespace kvd::runtime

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
      snapshots_(store, log),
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
    WorkOff(jobs_.TakeAll(snapshots_.NextWakeAt()));
  }
}

void ScanThread::WorkOff(std::vector<Job> jobs) {
  const auto is_short = [](const Job& job) {
    const auto* scan = std::get_if<node::ScanJob>(&job);
    return scan != nullptr && scan->round != 0;
  };
  for (auto job = jobs.begin(); job != jobs.end() && !stopping_;) {
    const Instant until = clock_.Now() + kTimePerBatch;
    driver::Reports reports;
    do {
      reports.push_back(std::visit([this](auto& one) { return Read(one); }, *job++));
    } while (job != jobs.end() && is_short(*job) && clock_.Now() < until);
    on_done_(std::move(reports));
    if (job != jobs.end()) std::this_thread::yield();
  }
}

// A read takes at most half the time left until its deadline, so that a client with a short timeout
// gets a short page instead of none.
partition::ScanPace ScanThread::PaceFor(Instant deadline, Duration undisturbed) const {
  const Instant begun = clock_.Now();
  const Instant late = begun + std::min(kTimePerPage, (deadline - begun) / 2);
  return {.is_late = [this, late] { return clock_.Now() >= late; },
          .between_steps =
              [yielder = Yielder(clock_, begun + undisturbed)]() mutable { yielder.YieldIfDue(); }};
}

driver::Report ScanThread::Read(node::ScanJob& job) {
  const Instant now = clock_.Now();
  if (now >= job.deadline) return driver::ScanResult{job.ticket, partition::ScanRead()};
  const auto pace = PaceFor(job.deadline, job.round != 0 ? kTimePerBatch : Duration::zero());
  return driver::ScanResult{job.ticket,
                            snapshots_.Read(job.query, job.sources, pace, now, job.round)};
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

#include "server/runtime/scan_thread.h"

#include <algorithm>

#include "server/node/core/shard.h"
#include "server/partition/reads/watch_read.h"
#include "server/runtime/thread_name.h"

namespace kvd::runtime {
namespace {

// Any thread can read these, because they need no snapshot that a certain one holds. While a node
// is down or slow, owners get them outside of rounds.
bool IsShortPage(const ScanThread::Job& job) {
  const auto* scan = std::get_if<node::ScanJob>(&job);
  if (scan == nullptr || !scan->query.lists_keys()) return false;
  constexpr uint64_t kAlwaysFew = 16;
  const uint64_t few = partition::kLookupsPerSeek * scan->sources.size();
  return scan->round != 0 || scan->query.limit <= std::max(few, kAlwaysFew);
}

}  // namespace

ScanThread::ScanThread(const storage::Store& store, const storage::Log& log, const Clock& clock,
                       const std::atomic<bool>& disk_full, OnDone on_done, uint32_t helpers,
                       std::function<void()> yield)
    : store_(store),
      log_(log),
      snapshots_(store, log),
      clock_(clock),
      yielder_(clock, Instant::min(), std::move(yield)),
      disk_full_(disk_full),
      on_done_(std::move(on_done)),
      helpers_(helpers),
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
  yielder_.Resume(clock_.Now());
  for (std::span<Job> left = jobs; !left.empty() && !stopping_;) {
    const Instant begun = clock_.Now();
    driver::Reports reports;
    do {
      reports.push_back(std::visit([this](auto& one) { return Read(one); }, left.front()));
      left = left.subspan(1);
    } while (!left.empty() && IsShortPage(left.front()) && clock_.Now() < begun + kTimePerBatch);
    if ((clock_.Now() - begun) * std::ssize(left) >= kBacklog * std::ssize(reports))
      left = Share(left);
    on_done_(std::move(reports));
    if (!left.empty()) yielder_.YieldIfDue();
  }
}

std::span<ScanThread::Job> ScanThread::Share(std::span<Job> jobs) {
  if (helpers_ == 0 || (helper_ && !helper_->jobs_.IsEmpty())) return jobs;
  const size_t own = (jobs.size() + helpers_) / (helpers_ + 1);
  size_t kept = jobs.size();
  while (kept > own && IsShortPage(jobs[kept - 1])) --kept;
  for (Job& job : jobs.subspan(kept)) {
    if (!helper_)
      helper_ =
          std::make_unique<ScanThread>(store_, log_, clock_, disk_full_, on_done_, helpers_ - 1);
    helper_->Do(std::move(job));
  }
  return jobs.first(kept);
}

// A read takes at most half the time left until its deadline, so that a client with a short timeout
// gets a short page instead of none.
partition::ScanPace ScanThread::PaceFor(Instant deadline, Duration undisturbed) {
  const Instant begun = clock_.Now();
  const Instant late = begun + std::min(kTimePerPage, (deadline - begun) / 2);
  return {.is_late = [this, late] { return clock_.Now() >= late; },
          .between_steps =
              [this, from = begun + undisturbed] {
                if (clock_.Now() >= from) yielder_.YieldIfDue();
              }};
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
  return driver::EventsResult{
      job.ticket, partition::ReadEvents(store_, log_, job.query, std::move(job.cursors),
                                        job.max_bytes, PaceFor(job.deadline), job.kept)};
}

ScanThreads::ScanThreads(const storage::Store& store, const storage::Log& log, const Clock& clock,
                         const std::atomic<bool>& disk_full, const ScanThread::OnDone& on_done,
                         uint32_t shards)
    : threads_(shards) {
  for (auto& thread : threads_) {
    thread = std::make_unique<ScanThread>(store, log, clock, disk_full, on_done, /*helpers=*/1);
  }
}

void ScanThreads::Do(ScanThread::Job job) {
  uint32_t shard = node::kFirstShard;
  if (IsShortPage(job)) {
    const auto& scan = std::get<node::ScanJob>(job);
    shard = node::ShardOfNumber(scan.round != 0 ? scan.round : scan.ticket.value,
                                static_cast<uint32_t>(threads_.size()));
  }
  threads_[shard]->Do(std::move(job));
}

}  // namespace kvd::runtime

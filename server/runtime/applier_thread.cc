#include "server/runtime/applier_thread.h"

#include <algorithm>
#include <chrono>

#include "server/runtime/thread_name.h"

namespace kvd::runtime {
namespace {

// How long the flush after deleting a replica's data may be delayed, so that several deletions
// share one flush. The delay holds up only the creation of a new replica of the same partition.
constexpr Duration kDropsWait = std::chrono::seconds(1);

uint64_t BytesOf(std::span<const partition::ApplyJob> jobs) {
  uint64_t bytes = 0;
  for (const partition::ApplyJob& job : jobs) {
    for (const storage::LogEntry& entry : job.entries) bytes += entry.payload.size();
  }
  return bytes;
}

}  // namespace

ApplierThread::ApplierThread(uint32_t shard, partition::StateMachines& machines,
                             const storage::Log& log, const Clock& clock, Shared shared)
    : DiskWorker(machines, log),
      shard_(shard),
      clock_(clock),
      shared_(std::move(shared)),
      prefetcher_(machines),
      measure_at_(clock.Now()) {
  shared_.meter.SetTotals(shard_, machines.totals());
}

void ApplierThread::Start() {
  thread_ = std::thread([this] { Run(); });
}

void ApplierThread::Stop() {
  jobs_.Close();
  thread_.join();
  if (flushing_.valid()) flushing_.get();
}

void ApplierThread::Run() {
  NameThread("kvd-apply");
  while (!jobs_.IsFinished()) {
    const Status status = WorkOff(jobs_.TakeAll(std::min(flush_at_, measure_at_)));
    if (!status.ok()) {
      jobs_.Close();
      return shared_.on_fatal(status);
    }
    const Instant now = clock_.Now();
    MeasureIfDue(now);
    FlushIfDue(now);
  }
}

Status ApplierThread::WorkOff(std::vector<Queued> queued) {
  node::DiskJobs jobs;
  for (Queued& each : queued) {
    if (auto* more = std::get_if<node::DiskJobs>(&each)) driver::MoveJobs(*more, jobs);
    if (const auto* read = std::get_if<driver::Prefetcher::Place>(&each)) prefetcher_.OnRead(*read);
    if (const auto* flush = std::get_if<Flush>(&each)) KVD_RETURN_IF_ERROR(ReportFlushed(*flush));
  }
  for (driver::Prefetcher::Prefetch& each : prefetcher_.Exchange(jobs)) {
    shared_.readers.Do([this, prefetch = std::move(each)](driver::Reports& /*reports*/) {
      prefetch.read();
      jobs_.Push(prefetch.place);
    });
  }
  for (const node::ChunkWrite& job : jobs.chunk_writes) written_bytes_ += job.bytes.size();
  KVD_ASSIGN_OR_RETURN(Done done, Work(jobs));
  for (auto& each : done.bulk_reads) {
    shared_.readers.Do(
        [read = std::move(each)](driver::Reports& reports) { reports.emplace_back(read()); });
  }
  for (driver::Report& report : done.after_flush) HoldUntilFlushed(std::move(report));
  if (!done.now.empty()) shared_.on_done(std::move(done.now));
  for (const partition::SweepJob& job : jobs.sweeps) SweepAndReport(job);
  return OkStatus();
}

void ApplierThread::HoldUntilFlushed(driver::Report report) {
  const bool is_drop = std::holds_alternative<driver::DropResult>(report);
  const Instant deadline = clock_.Now() + (is_drop ? kDropsWait : Duration::zero());
  unflushed_[shared_.flushes.FlushBy(deadline)].push_back(std::move(report));
}

// Returns a callback that yields the CPU only while no jobs are queued, so as not to delay clients.
partition::AfterExpiredKey ApplierThread::YieldWhileIdle(Yielder& yielder) {
  return [this, &yielder] {
    if (jobs_.IsEmpty()) yielder.YieldIfDue();
  };
}

void ApplierThread::SweepAndReport(const partition::SweepJob& job) {
  const Instant begun = clock_.Now();
  Yielder yielder(clock_, begun);
  driver::SweepResult result = Sweep(job, YieldWhileIdle(yielder));
  result.took = clock_.Now() - begun - yielder.given();
  driver::Reports reports;
  reports.emplace_back(std::move(result));
  shared_.on_done(std::move(reports));
}

StatusOr<std::vector<partition::Applied>> ApplierThread::Apply(
    std::span<const partition::ApplyJob> jobs) {
  const Instant begun = clock_.Now();
  Yielder yielder(clock_, begun);
  KVD_ASSIGN_OR_RETURN(auto applied, machines().Apply(jobs, YieldWhileIdle(yielder)));
  if (shared_.on_applied) shared_.on_applied(clock_.Now() - begun);
  uint64_t bytes = BytesOf(jobs);
  for (const partition::Applied& one : applied) bytes += one.touched_bytes;
  applied_bytes_ += bytes;
  written_bytes_ += bytes;
  return applied;
}

void ApplierThread::MeasureIfDue(Instant now) {
  if (!shared_.meter.AddWritten(std::exchange(written_bytes_, 0)) && now < measure_at_) return;
  measure_at_ = now + DiskMeter::kInterval;
  shared_.meter.SetTotals(shard_, machines().totals());
  shared_.meter.MeasureIfDue(now);
}

// Flushes on another thread, because writing megabytes would delay reads and applies.
void ApplierThread::FlushIfDue(Instant now) {
  const FlushSchedule::Next next = shared_.flushes.Poll(std::exchange(applied_bytes_, 0), now);
  flush_at_ = next.poll_at;
  if (next.flush) flushing_ = std::async(std::launch::async, shared_.run_flush, *next.flush);
}

Status ApplierThread::ReportFlushed(Flush flush) {
  while (!unflushed_.empty() && unflushed_.begin()->first <= flush.number) {
    shared_.on_done(std::move(unflushed_.begin()->second));
    unflushed_.erase(unflushed_.begin());
  }
  if (!flush.truncates) return OkStatus();
  KVD_ASSIGN_OR_RETURN(const auto flushed, FindFlushed());
  if (!flushed.empty()) shared_.on_done(driver::Reports(flushed.begin(), flushed.end()));
  return OkStatus();
}

}  // namespace kvd::runtime

#include "server/runtime/applier_thread.h"

#include <algorithm>
#include <chrono>

#include "server/runtime/thread_name.h"

namespace kvd::runtime {
namespace {

constexpr Duration kMeasureEvery = std::chrono::seconds(1);
constexpr uint64_t kMeasureStep = uint64_t{1} << 20U;

// On a full disk the store is flushed within this time, because only a flush frees deleted data.
constexpr Duration kFlushWhenFull = std::chrono::seconds(5);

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

ApplierThread::ApplierThread(partition::StateMachines& machines, const storage::Log& log,
                             const Clock& clock, FlushEvery flush_every, Callbacks callbacks)
    : DiskWorker(machines, log),
      clock_(clock),
      flush_every_(flush_every),
      callbacks_(std::move(callbacks)),
      prefetcher_(machines),
      readers_({.name = "kvd-prefetch",
                .is_slow = [&machines] { return machines.store().is_slow(); },
                .on_done = callbacks_.on_done},
               clock),
      thread_([this] { Run(); }) {}

ApplierThread::~ApplierThread() {
  jobs_.Close();
  thread_.join();
  readers_.Stop();
}

void ApplierThread::Run() {
  NameThread("kvd-apply");
  truncate_at_ = clock_.Now() + flush_every_.interval;
  measure_at_ = clock_.Now();
  Status status;
  while (status.ok() && !jobs_.IsFinished()) {
    status = WorkOff(jobs_.TakeAll(std::min(NextFlush(), measure_at_)));
    if (status.ok()) MeasureIfDue();
    if (status.ok()) FlushIfDue();
  }
  if (status.ok()) status = LastFlush();
  if (status.ok()) return;
  jobs_.Close();
  callbacks_.on_fatal(status);
}

Status ApplierThread::WorkOff(std::vector<Queued> queued) {
  node::DiskJobs jobs;
  bool flush_ended = false;
  for (Queued& each : queued) {
    if (auto* more = std::get_if<node::DiskJobs>(&each)) driver::MoveJobs(*more, jobs);
    if (const auto* read = std::get_if<driver::Prefetcher::Place>(&each)) prefetcher_.OnRead(*read);
    flush_ended = flush_ended || std::holds_alternative<FlushEnded>(each);
  }
  for (driver::Prefetcher::Prefetch& each : prefetcher_.Exchange(jobs)) {
    readers_.Do([this, prefetch = std::move(each)](driver::Reports& /*reports*/) {
      prefetch.read();
      jobs_.Push(prefetch.place);
    });
  }
  for (const node::ChunkWrite& job : jobs.chunk_writes) unmeasured_bytes_ += job.bytes.size();
  KVD_ASSIGN_OR_RETURN(Done done, Work(jobs));
  for (auto& each : done.bulk_reads) {
    readers_.Do(
        [read = std::move(each)](driver::Reports& reports) { reports.emplace_back(read()); });
  }
  for (driver::Report& report : done.after_flush) {
    const bool is_drop = std::holds_alternative<driver::DropResult>(report);
    report_at_ = std::min(report_at_, clock_.Now() + (is_drop ? kDropsWait : Duration::zero()));
    unflushed_.push_back(std::move(report));
  }
  if (flush_ended) KVD_RETURN_IF_ERROR(EndFlush());
  if (!done.now.empty()) callbacks_.on_done(std::move(done.now));
  for (const partition::SweepJob& job : jobs.sweeps) SweepAndReport(job);
  return OkStatus();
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
  callbacks_.on_done(std::move(reports));
}

StatusOr<std::vector<partition::Applied>> ApplierThread::Apply(
    std::span<const partition::ApplyJob> jobs) {
  const Instant begun = clock_.Now();
  Yielder yielder(clock_, begun);
  KVD_ASSIGN_OR_RETURN(auto applied, machines().Apply(jobs, YieldWhileIdle(yielder)));
  if (callbacks_.on_applied) callbacks_.on_applied(clock_.Now() - begun);
  uint64_t bytes = BytesOf(jobs);
  for (const partition::Applied& one : applied) bytes += one.touched_bytes;
  unflushed_bytes_ += bytes;
  unmeasured_bytes_ += bytes;
  return applied;
}

// Measures the free disk space, periodically and after enough writes. A small disk can fill up
// within a second, so the less space is free, the fewer bytes may be written between measurements.
void ApplierThread::MeasureIfDue() {
  if (clock_.Now() < measure_at_ && unmeasured_bytes_ < measure_after_) return;
  const DiskUsage space = callbacks_.measure_disk();
  const Instant now = clock_.Now();
  measure_at_ = now + kMeasureEvery;
  measure_after_ = std::max((space.disk.capacity_bytes - space.disk.used_bytes) / 32, kMeasureStep);
  unmeasured_bytes_ = 0;
  if (space.headroom.full) truncate_at_ = std::min(truncate_at_, now + kFlushWhenFull);
  callbacks_.on_disk(space);
}

Instant ApplierThread::NextFlush() const {
  return flushing_.valid() ? Instant::max() : std::min(truncate_at_, report_at_);
}

// Flushes on another thread, because writing megabytes would delay reads and applies.
void ApplierThread::FlushIfDue() {
  if (flushing_.valid()) return;
  const Instant now = clock_.Now();
  truncating_ = now >= truncate_at_ || unflushed_bytes_ >= flush_every_.bytes;
  if (!truncating_ && now < report_at_) return;
  if (truncating_) truncate_at_ = now + flush_every_.interval;
  unflushed_bytes_ = 0;
  report_at_ = Instant::max();
  being_flushed_ = std::exchange(unflushed_, {});
  flushing_ = std::async(std::launch::async, [this] {
    Status flushed = machines().FlushData();
    jobs_.Push(FlushEnded{});
    return flushed;
  });
}

Status ApplierThread::EndFlush() {
  KVD_RETURN_IF_ERROR(flushing_.get());
  if (!being_flushed_.empty()) callbacks_.on_done(std::exchange(being_flushed_, {}));
  if (!truncating_) return OkStatus();
  KVD_ASSIGN_OR_RETURN(auto truncations, FindFlushed());
  callbacks_.on_flushed(std::move(truncations));
  return OkStatus();
}

Status ApplierThread::LastFlush() {
  if (flushing_.valid()) KVD_RETURN_IF_ERROR(EndFlush());
  KVD_RETURN_IF_ERROR(machines().FlushData());
  KVD_ASSIGN_OR_RETURN(auto truncations, FindFlushed());
  if (!unflushed_.empty()) callbacks_.on_done(std::exchange(unflushed_, {}));
  callbacks_.on_flushed(std::move(truncations));
  return OkStatus();
}

}  // namespace kvd::runtime

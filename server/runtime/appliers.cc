#include "server/runtime/appliers.h"

#include <chrono>
#include <limits>

#include "server/runtime/thread_name.h"

namespace kvd::runtime {
namespace {

// On a full disk the store is flushed within this time, because only a flush frees deleted data.
constexpr Duration kFlushWhenFull = std::chrono::seconds(5);

}  // namespace

Appliers::Appliers(std::span<partition::StateMachines> machines, const storage::Log& log,
                   const Clock& clock, FlushEvery flush_every, Callbacks callbacks)
    : machines_(machines),
      clock_(clock),
      callbacks_(std::move(callbacks)),
      flushes_(flush_every, clock.Now()),
      meter_(std::bind_front(&Appliers::Measure, this)),
      readers_({.name = "kvd-prefetch",
                .is_slow = [machines] { return machines.front().store().is_slow(); },
                .on_done = callbacks_.on_done},
               clock) {
  const ApplierThread::Shared shared{.flushes = flushes_,
                                     .meter = meter_,
                                     .readers = readers_,
                                     .run_flush = std::bind_front(&Appliers::RunFlush, this),
                                     .on_done = callbacks_.on_done,
                                     .on_fatal = std::bind_front(&Appliers::Fail, this),
                                     .on_applied = callbacks_.on_applied};
  for (uint32_t shard = 0; shard < machines.size(); ++shard) {
    threads_.push_back(std::make_unique<ApplierThread>(shard, machines[shard], log, clock, shared));
  }
  // None starts before all exist, because a flush is reported to all.
  for (const auto& thread : threads_) thread->Start();
}

Appliers::~Appliers() {
  for (const auto& thread : threads_) thread->Stop();
  readers_.Stop();
  if (has_failed_) return;
  if (const Status status = LastFlush(); !status.ok()) Fail(status);
}

DiskUsage Appliers::Measure(const partition::StateTotals& totals) {
  DiskUsage usage = callbacks_.measure_disk(totals);
  if (usage.headroom.full) flushes_.TruncateBy(clock_.Now() + kFlushWhenFull);
  callbacks_.on_disk(usage);
  return usage;
}

// No flush follows one that has failed, because its success would prove nothing.
void Appliers::RunFlush(FlushSchedule::Flush flush) {
  NameThread("kvd-flush");
  if (const Status status = machines_.front().FlushData(); !status.ok()) return Fail(status);
  flushes_.OnFlushed();
  for (const auto& thread : threads_) thread->OnFlushed(flush);
}

Status Appliers::LastFlush() {
  KVD_RETURN_IF_ERROR(machines_.front().FlushData());
  const FlushSchedule::Flush last{.number = std::numeric_limits<uint64_t>::max(),
                                  .truncates = true};
  for (const auto& thread : threads_) KVD_RETURN_IF_ERROR(thread->ReportFlushed(last));
  return OkStatus();
}

void Appliers::Fail(const Status& status) {
  if (!has_failed_.exchange(true)) callbacks_.on_fatal(status);
}

}  // namespace kvd::runtime

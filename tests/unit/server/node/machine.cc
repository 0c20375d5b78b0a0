#include "tests/unit/server/node/machine.h"

#include "common/check.h"
#include "server/driver/reads.h"
#include "server/partition/reads/watch_read.h"

namespace kvd::node {

bool Machine::Work(Instant now) {
  now_ = now;
  Effects effects = node->TakeEffects();
  driver::CarryOut(node->shard().index, effects, *this, *this);
  const bool sent = !to_self_.empty();
  for (ShardMessage& message : std::exchange(to_self_, {}))
    node->OnShardMessage(std::move(message), now);
  const bool wrote = WorkLog();
  return WorkStore() || wrote || sent;
}

void Machine::Crash() {
  log->Crash(/*tear_last_batch=*/true);
  store->Crash();
  log_jobs_.clear();
  disk_jobs_ = {};
  scans_.clear();
  event_reads_.clear();
  checks_.clear();
}

// A topology counts as stored at once, also while the log is held.
void Machine::Write(driver::LogJob job) {
  if (std::holds_alternative<topology::Topology>(job)) return node->OnTopologyStored(now_);
  log_jobs_.push_back(std::move(job));
}

void Machine::Send(std::vector<std::pair<NodeId, Frame>> sent) {
  frames = std::move(sent);
  for (auto& [peer, frame] : frames) frame.log = log->reach();
}

void Machine::SendUpdates(std::vector<WatchUpdate> sent) {
  for (WatchUpdate& update : sent) updates[update.id].push_back(std::move(update));
}

bool Machine::WorkLog() {
  if (log_held || log_jobs_.empty()) return false;
  for (const driver::LogStep& step : driver::StepsOf(std::exchange(log_jobs_, {}))) {
    if (const auto* append = std::get_if<driver::LogAppend>(&step)) {
      KVD_CHECK(log->Append(append->writes).ok(), "append");
      ++batches;
    } else if (const auto* record = std::get_if<driver::IncarnationsRecord>(&step)) {
      kept_incarnations = record->bytes;
    } else if (const auto* marks = std::get_if<driver::OutvotedRecord>(&step)) {
      kept_outvoted = marks->bytes;
    } else if (const auto* truncations = std::get_if<driver::LogTruncations>(&step)) {
      KVD_CHECK(log->TruncatePrefixes(*truncations).ok(), "truncate");
    }
    Deliver(driver::ReportsOf(step));
  }
  return true;
}

bool Machine::WorkStore() {
  if (applier_held ||
      (driver::IsEmpty(disk_jobs_) && scans_.empty() && event_reads_.empty() && checks_.empty()))
    return false;
  DiskJobs jobs = std::exchange(disk_jobs_, {});
  for (ChunkRead& job : jobs.chunk_reads) job.max_bytes = 1000;  // So that there are several.
  auto [done, after_flush, bulk_reads] = worker->Work(jobs).value();
  for (const auto& read : bulk_reads) done.emplace_back(read());
  for (const CheckJob& job : std::exchange(checks_, {}))
    done.emplace_back(driver::CheckReplica(*store, job));
  if (!scans_.empty()) {  // The node gets a turn between two pages.
    const ScanJob& job = scans_.front();
    done.emplace_back(driver::ScanResult{
        job.ticket, scan_snapshots->Read(job.query, job.sources, {}, now_, job.round)});
    scans_.erase(scans_.begin());
  }
  for (const EventsJob& job : std::exchange(event_reads_, {})) {
    done.emplace_back(driver::EventsResult{
        job.ticket,
        partition::ReadEvents(*store, *log, job.query, job.cursors, job.max_bytes, {}, job.kept)});
  }
  for (const partition::SweepJob& job : jobs.sweeps) done.emplace_back(worker->Sweep(job));
  Deliver(std::move(done));
  if (!after_flush.empty()) KVD_CHECK(state->FlushData().ok(), "flush");
  Deliver(std::move(after_flush));
  return true;
}

void Machine::Deliver(driver::Reports reports) {
  for (driver::Report& report : reports) driver::Deliver(std::move(report), *node, now_);
}

}  // namespace kvd::node

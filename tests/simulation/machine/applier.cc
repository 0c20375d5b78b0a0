#include "tests/simulation/machine/applier.h"

#include <iterator>
#include <span>
#include <vector>

#include "common/sabotage.h"
#include "server/driver/reads.h"
#include "server/partition/command.h"

namespace kvd::simulation {
namespace {

// A snapshot that leaves out what is remembered of requests.
std::string WithoutSessions(const std::string& bytes) {
  auto chunk = partition::DecodeChunk(bytes);
  if (!chunk.ok()) return bytes;
  chunk->sessions.clear();
  if (chunk->end) chunk->end->sessions = 0;
  return partition::EncodeChunk(*chunk);
}

// One without the last few writes: as of a replica that has yet to apply them. `lacking` goes
// along with all of its chunks.
std::string WithoutNewest(const std::string& bytes, partition::ChunkContents::End& lacking) {
  constexpr Index kBehind = 4;
  auto chunk = partition::DecodeChunk(bytes);
  if (!chunk.ok()) return bytes;
  std::erase_if(chunk->values, [&](const storage::StoredKey& one) {
    if (one.value.version + kBehind <= chunk->index) return false;
    ++lacking.keys;
    lacking.value_bytes += one.key.size() + one.value.value.size();
    return true;
  });
  if (chunk->end) {
    chunk->end->keys -= lacking.keys;
    chunk->end->value_bytes -= lacking.value_bytes;
  }
  return partition::EncodeChunk(*chunk);
}

// The jobs with the same digest in every write, so that no reuse of a request id is noticed.
std::vector<partition::ApplyJob> WithOnePurpose(std::span<const partition::ApplyJob> jobs) {
  std::vector<partition::ApplyJob> changed(jobs.begin(), jobs.end());
  for (partition::ApplyJob& job : changed) {
    for (storage::LogEntry& entry : job.entries) {
      if (entry.kind != storage::EntryKind::kCommand) continue;
      auto command = partition::DecodeCommand(entry.payload);
      if (!command.ok() || command->purpose.what == 0) continue;
      command->purpose.what = 1;
      entry.payload = partition::EncodeCommand(*command);
    }
  }
  return changed;
}

}  // namespace

Applier::Applier(const Surroundings& around, std::string name, Life& life, Hangs& hangs, Disk& disk,
                 partition::StateMachines& machines, Callbacks callbacks)
    : DiskWorker(machines, disk.log()),
      around_(around),
      name_(std::move(name)),
      life_(life),
      hangs_(hangs),
      disk_(disk),
      callbacks_(std::move(callbacks)),
      prefetcher_(machines) {}

void Applier::FlushLater() {
  life_.After(around_.swarm.flush_every, [this] {
    flush_due_ = true;
    Start();
    FlushLater();
  });
}

void Applier::ReportFlushed() {
  owes_flush_report_ = busy_;
  if (busy_) return;
  auto flushed = FindFlushed();
  if (!flushed.ok()) return callbacks_.on_fatal(flushed.status());
  callbacks_.report_flushed(*std::move(flushed));
}

void Applier::Do(node::DiskJobs jobs) {
  std::erase_if(jobs.reads, [this](const node::ReadJob& job) { return StartLookUp(job); });
  std::erase_if(jobs.part_reads, [this](const node::PartsJob& job) { return StartLookUp(job); });
  driver::MoveJobs(jobs, jobs_);
  Start();
}

template <typename Job>
bool Applier::StartLookUp(const Job& job) {
  const auto pass = machines().gate().Enter(job.partition);
  if (!pass || around_.swarm.read_max == Duration::zero()) return false;
  ReadAside([=, this] { return driver::LookUp(machines(), job, *pass, callbacks_.now()); });
  return true;
}

// Anything may happen before the read, and between the read and its report.
void Applier::ReadAside(std::function<driver::Report()> read) {
  hangs_.readers.After(around_.DrawReadTime(), [this, due = std::move(read)] {
    life_.After(around_.DrawReadTime() / 4,
                [this, report = due()] { callbacks_.on_done({report}); });
  });
}

void Applier::Prefetch(node::DiskJobs& jobs) {
  has_prefetched_ = false;
  disk_.files().SetSlow(around_.swarm.has_slow_disks && !around_.network.is_calm());
  for (const driver::Prefetcher::Prefetch& prefetch : prefetcher_.Exchange(jobs)) {
    hangs_.readers.After(around_.DrawReadTime(), [this, prefetch] {
      prefetch.read();
      prefetcher_.OnRead(prefetch.place);
      has_prefetched_ = true;
      Start();
    });
  }
}

void Applier::Start() {
  if (busy_ || (driver::IsEmpty(jobs_) && !flush_due_ && !has_prefetched_)) return;
  busy_ = true;
  hangs_.applier.After(around_.DrawWriteTime() / 2, [this] { Run(); });
}

void Applier::Run() {
  auto done = WorkOff(std::exchange(jobs_, {}));
  if (!done.ok()) return callbacks_.on_fatal(done.status());
  if (std::exchange(flush_due_, false)) {
    if (Status status = Flush(); !status.ok()) return callbacks_.on_fatal(status);
  }
  life_.After(around_.DrawWriteTime() / 2,
              [this, now = std::move(done->now), after_flush = std::move(done->after_flush)] {
                callbacks_.on_done(now);
                ReportWhenDurable(after_flush);
                busy_ = false;
                if (owes_flush_report_) ReportFlushed();
                Start();
              });
}

// Further jobs are done meanwhile.
void Applier::ReportWhenDurable(driver::Reports reports) {
  if (reports.empty()) return;
  hangs_.applier.After(around_.DrawWriteTime(), [this, durable = std::move(reports)] {
    if (Status status = machines().FlushData(); !status.ok()) return callbacks_.on_fatal(status);
    callbacks_.on_done(durable);
  });
}

StatusOr<Applier::Done> Applier::WorkOff(node::DiskJobs jobs) {
  for (node::ChunkRead& job : jobs.chunk_reads) {
    job.max_bytes = std::min(job.max_bytes, around_.swarm.max_chunk_bytes);
  }
  Prefetch(jobs);
  KVD_ASSIGN_OR_RETURN(Done done, Work(jobs));
  for (const auto& read : done.bulk_reads) {
    around_.swarm.read_max == Duration::zero() ? done.now.push_back(read()) : ReadAside(read);
  }
  auto read_job = jobs.reads.begin();
  for (driver::Report& report : done.now) {
    if (auto* read = std::get_if<driver::ReadResult>(&report))
      SabotageRead(*read_job++, read->value);
    if (auto* read = std::get_if<driver::ChunkResult>(&report)) SabotageChunk(*read);
  }
  for (const partition::SweepJob& job : jobs.sweeps) {
    if (IsBroken(Rule::kExpireWithoutLog) && job.is_owner) {
      KVD_RETURN_IF_ERROR(DropExpired(job.partition, job.now));
    }
    driver::SweepResult result = Sweep(job);
    result.took = std::chrono::milliseconds(1);
    if (result.swept.ok() && IsBroken(Rule::kKeepExpired)) result.swept->expired.clear();
    done.now.emplace_back(std::move(result));
  }
  return done;
}

StatusOr<std::vector<partition::Applied>> Applier::Apply(
    std::span<const partition::ApplyJob> jobs) {
  const bool forgets = IsBroken(Rule::kForgetPurposes);
  KVD_ASSIGN_OR_RETURN(auto applied,
                       forgets ? DiskWorker::Apply(WithOnePurpose(jobs)) : DiskWorker::Apply(jobs));
  std::map<PartitionId, partition::ApplyJob> merged;
  for (const partition::ApplyJob& job : jobs) {
    auto& all = merged[job.partition];
    all.partition = job.partition;
    all.entries.insert(all.entries.end(), job.entries.begin(), job.entries.end());
  }
  for (partition::Applied& one : applied) {
    if (!one.damage.ok()) continue;
    callbacks_.on_applied(merged.at(one.partition), one);
    if (!IsBroken(Rule::kLoseChange) || !one.events) continue;
    if (around_.world.random().Chance(50'000)) one.events.emplace();
  }
  return applied;
}

// Sabotage: behind the back of the log.
Status Applier::DropExpired(PartitionId partition, UnixMillis time) {
  const storage::Generation generation = machines().applied(partition).generation;
  KVD_ASSIGN_OR_RETURN(const auto stored, disk_.store().Scan(partition, generation, "", 1000));
  storage::StoreBatch batch;
  for (const auto& [key, value] : stored) {
    if (!storage::HasExpired(value.expires_at, time)) continue;
    batch.Add(storage::StoreBatch::Delete{partition, generation, key});
  }
  return batch.empty() ? OkStatus() : disk_.store().Write(std::move(batch));
}

Status Applier::Flush() {
  if (IsBroken(Rule::kExpireByCompaction)) {
    for (uint32_t p = 0; p < around_.swarm.partitions; ++p) {
      KVD_RETURN_IF_ERROR(DropExpired(PartitionId{p}, machines().applied(PartitionId{p}).time));
    }
  }
  KVD_RETURN_IF_ERROR(machines().FlushData());
  callbacks_.on_flushed();
  return OkStatus();
}

std::optional<Applier::Value> Applier::Peek(const node::ReadJob& job) {
  if (hangs_.readers.lasts() || around_.world.random().Chance(500'000)) return std::nullopt;
  const auto known = driver::Peek(machines(), job);
  if (!known) return std::nullopt;
  Value read = known->value;
  SabotageRead(job, read);
  return read;
}

void Applier::SabotageRead(const node::ReadJob& job, Value& read) {
  if (IsBroken(Rule::kReadStale)) {
    const auto [before, is_first] = read_before_.try_emplace({job.partition, job.key}, read);
    if (!is_first && around_.world.random().Chance(200'000)) read = before->second;
    before->second = read;
  }
  if (!read.ok() || !read->has_value()) return;
  UnixMillis& expires_at = (*read)->expires_at;
  if (IsBroken(Rule::kReadExpired) &&
      storage::HasExpired(expires_at, machines().applied(job.partition).time)) {
    expires_at = 0;
  }
  if (IsBroken(Rule::kExpireByReadersClock) &&
      storage::HasExpired(expires_at, around_.clocks.Of(name_))) {
    read->reset();
  }
}

void Applier::SabotageChunk(driver::ChunkResult& read) {
  if (!read.chunk.ok()) return;
  std::string& bytes = read.chunk->bytes;
  if (IsBroken(Rule::kSendNoSessions)) bytes = WithoutSessions(bytes);
  if (IsBroken(Rule::kSendStaleSnapshot)) {
    bytes = WithoutNewest(bytes, lacking_[read.stream]);
  }
}

}  // namespace kvd::simulation

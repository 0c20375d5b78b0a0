#include "server/driver/disk_worker.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/driver/reads.h"

namespace kvd::driver {
namespace {

template <typename T>
void MoveBehind(std::vector<T>& from, std::vector<T>& to) {
  if (from.empty()) return;
  if (to.empty()) return to.swap(from);
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

bool IsEmpty(const node::DiskJobs& jobs) {
  return jobs.applies.empty() && jobs.installs.empty() && jobs.reads.empty() &&
         jobs.fetches.empty() && jobs.chunk_reads.empty() && jobs.chunk_closes.empty() &&
         jobs.chunk_writes.empty() && jobs.drops.empty() && jobs.sweeps.empty() &&
         jobs.part_reads.empty();
}

void MoveJobs(node::DiskJobs& from, node::DiskJobs& to) {
  MoveBehind(from.applies, to.applies);
  MoveBehind(from.installs, to.installs);
  MoveBehind(from.reads, to.reads);
  MoveBehind(from.part_reads, to.part_reads);
  MoveBehind(from.fetches, to.fetches);
  MoveBehind(from.chunk_reads, to.chunk_reads);
  MoveBehind(from.chunk_closes, to.chunk_closes);
  MoveBehind(from.chunk_writes, to.chunk_writes);
  MoveBehind(from.drops, to.drops);
  MoveBehind(from.sweeps, to.sweeps);
}

// Applies entries first, so that reads see them and snapshots are handled after them, as the node
// expects. Deletes removed replicas last, because the other jobs may need their data.
StatusOr<DiskWorker::Done> DiskWorker::Work(const node::DiskJobs& jobs) {
  Done done;
  if (!jobs.applies.empty()) {
    KVD_ASSIGN_OR_RETURN(auto applied, Apply(jobs.applies));
    done.now.assign(std::make_move_iterator(applied.begin()),
                    std::make_move_iterator(applied.end()));
  }
  for (const node::InstallJob& job : jobs.installs) KVD_RETURN_IF_ERROR(Install(job, done));
  for (const node::ReadJob& job : jobs.reads) done.now.emplace_back(Read(job));
  for (const node::PartsJob& job : jobs.part_reads) done.now.emplace_back(Read(job));
  for (const node::FetchJob& job : jobs.fetches) {
    done.bulk_reads.emplace_back([this, job] { return Fetch(job); });
  }
  KVD_RETURN_IF_ERROR(Transfer(jobs, done));
  for (const PartitionId partition : jobs.drops) {
    KVD_RETURN_IF_ERROR(Annotate(transfers_.Drop(partition), "drop a removed replica's data"));
    done.after_flush.emplace_back(DropResult{partition});
  }
  return done;
}

ReadResult DiskWorker::Read(const node::ReadJob& job) const {
  auto value = machines_.Read(job.partition, job.key);
  if (value.ok()) OmitUnwanted(job, *value);
  return {job.ticket, std::move(value)};
}

PartsResult DiskWorker::Read(const node::PartsJob& job) const {
  if (const auto* halt = machines_.halt(job.partition)) return {job.ticket, halt->damage};
  const auto pass = machines_.gate().Enter(job.partition);
  if (pass) return LookUp(machines_, job, *pass, Instant::min());
  node::FoundParts none;  // The replica has no data yet.
  for (const PartNumber number : job.numbers) none.parts.push_back({number});
  return {job.ticket, std::move(none)};
}

Status DiskWorker::Install(const node::InstallJob& job, Done& done) {
  auto keys = transfers_.Install(job.partition, job.snapshot);
  // If the snapshot is missing, outdated or unreadable, the leader sends another.
  const StatusCode code = keys.status().code();
  if (!keys.ok() && code != StatusCode::kNotFound && code != StatusCode::kFailedPrecondition &&
      code != StatusCode::kDataLoss) {
    return Annotate(keys.status(), "install a snapshot");
  }
  Reports& reports = keys.ok() ? done.after_flush : done.now;
  reports.emplace_back(InstallResult{job.partition, job.snapshot, std::move(keys),
                                     machines_.transactions(job.partition),
                                     machines_.history(job.partition)});
  return OkStatus();
}

FetchResult DiskWorker::Fetch(const node::FetchJob& job) const {
  const raft::Fetch& fetch = job.fetch;
  return {job.partition, fetch.follower,
          log_.Read(GroupOf(job.partition), fetch.from, fetch.to, fetch.max_bytes)};
}

StatusOr<std::vector<Flushed>> DiskWorker::FindFlushed() const {
  KVD_ASSIGN_OR_RETURN(const auto truncations, machines_.Flushed());
  std::vector<Flushed> flushed;
  for (const auto& [partition, through] : truncations) {
    flushed.push_back({partition, through, log_.BytesOf(GroupOf(partition))});
  }
  return flushed;
}

Status DiskWorker::Transfer(const node::DiskJobs& jobs, Done& done) {
  for (const node::ChunkRead& job : jobs.chunk_reads) {
    done.bulk_reads.emplace_back([job, reader = transfers_.ReaderOf(job.stream, job.partition)] {
      return ChunkResult{job.stream, reader.ok()
                                         ? partition::Transfers::Read(**reader, job.max_bytes)
                                         : reader.status()};
    });
  }
  for (const partition::StreamId stream : jobs.chunk_closes) transfers_.Close(stream);
  for (const node::ChunkWrite& job : jobs.chunk_writes) {
    const Status written =
        transfers_.Write(job.peer, job.stream, job.partition, job.sequence, job.bytes);
    if (written.code() == StatusCode::kInternal) return Annotate(written, "receive a snapshot");
    const bool is_early = written.code() == StatusCode::kOutOfRange;
    done.now.emplace_back(WriteResult{job.stream, job.partition, job.peer, written.ok(),
                                      job.sequence, job.bytes.size(), is_early});
  }
  return OkStatus();
}

}  // namespace kvd::driver

#include "server/node/replicas/disk_backlog.h"

#include "server/topology/reports.h"

namespace kvd::node {
namespace {

// About what a job takes in the applier's queue, beside its entries.
constexpr uint64_t kApplyJobOverhead = 256;

// Counts a pending job in `oldest`, unless that has older ones.
void CountIfOldest(uint64_t generation, PartitionId partition, DiskBacklog::Oldest& oldest) {
  if (oldest.jobs == 0 || generation < oldest.generation) oldest = {generation, 0, partition};
  if (generation == oldest.generation) ++oldest.jobs;
}

template <typename Sources>
PartitionId FirstPartitionOf(const Sources& sources) {
  return sources.empty() ? topology::kSystemPartition : sources.front().partition;
}

}  // namespace

void DiskBacklog::Add(const Effects& effects) {
  for (const partition::ApplyJob& job : effects.applies) Add(job);
  for (const ReadJob& job : effects.reads) Add(Kind::kRead, job.ticket.value, job.partition);
  for (const PartsJob& job : effects.part_reads) Add(Kind::kRead, job.ticket.value, job.partition);
  for (const ScanJob& job : effects.scans) {
    Add(Kind::kRead, job.ticket.value, FirstPartitionOf(job.sources));
  }
  for (const EventsJob& job : effects.event_reads) {
    Add(Kind::kRead, job.ticket.value, FirstPartitionOf(job.cursors));
  }
  for (const ChunkRead& job : effects.chunk_reads) {
    Add(Kind::kChunkRead, job.stream.value, job.partition);
  }
  for (const ChunkWrite& job : effects.chunk_writes) {
    Add(Kind::kChunkWrite, job.stream.value, job.partition);
  }
}

void DiskBacklog::Add(const partition::ApplyJob& job) {
  uint64_t bytes = kApplyJobOverhead + job.entries.size() * sizeof(storage::LogEntry);
  for (const storage::LogEntry& entry : job.entries) bytes += entry.payload.size();
  const size_t group = GroupOf(job.partition).value;
  if (applies_.size() <= group) applies_.resize(group + 1);
  applies_[group].push_back({job.entries.back().index, bytes, generation_});
  unapplied_bytes_ += bytes;
}

void DiskBacklog::Add(Kind kind, uint64_t number, PartitionId partition) {
  jobs_.insert({{kind, number}, {partition, generation_}});
}

void DiskBacklog::OnDone(Kind kind, uint64_t number) {
  if (jobs_.empty()) return;
  const std::pair key(kind, number);
  const auto first = jobs_.lower_bound(key);
  if (first != jobs_.end() && first->first == key) jobs_.erase(first);
}

void DiskBacklog::OnApplied(PartitionId partition, Index through) {
  const size_t group = GroupOf(partition).value;
  if (group >= applies_.size()) return;
  auto& applies = applies_[group];
  auto* pending = applies.begin();
  for (; pending != applies.end() && pending->through <= through; ++pending) {
    unapplied_bytes_ -= pending->bytes;
  }
  applies.erase(applies.begin(), pending);
  if (applies.empty()) applies.clear();  // Frees what a long backlog has allocated.
}

DiskBacklog::Oldest DiskBacklog::OldestWrites() const {
  Oldest oldest;
  for (uint32_t group = 0; unapplied_bytes_ > 0 && group < applies_.size(); ++group) {
    for (const Apply& apply : applies_[group]) {
      if (oldest.jobs > 0 && apply.generation > oldest.generation) break;
      CountIfOldest(apply.generation, PartitionOf(GroupId{group}), oldest);
    }
  }
  for (const auto& [key, job] : jobs_) {
    if (key.first == Kind::kChunkWrite) CountIfOldest(job.generation, job.partition, oldest);
  }
  return oldest;
}

DiskBacklog::Oldest DiskBacklog::OldestReads() const {
  Oldest oldest;
  for (const auto& [key, job] : jobs_) {
    if (key.first != Kind::kChunkWrite) CountIfOldest(job.generation, job.partition, oldest);
  }
  return oldest;
}

}  // namespace kvd::node

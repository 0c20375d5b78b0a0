#include "server/driver/prefetcher.h"

#include <set>
#include <string>

#include "server/driver/disk_worker.h"
#include "server/partition/command.h"
#include "server/partition/mutate.h"

namespace kvd::driver {

std::vector<Prefetcher::Prefetch> Prefetcher::Exchange(node::DiskJobs& jobs) {
  const bool is_slow = machines_.store().is_slow();
  if (!is_slow && parked_.empty() && IsEmpty(ready_)) return {};
  for (partition::ApplyJob& job : std::exchange(jobs.applies, {})) {
    node::DiskJobs& to = PlaceFor(job.partition, is_slow ? ReadsFor(job) : Reads());
    to.applies.push_back(std::move(job));
  }
  for (const node::InstallJob& job : std::exchange(jobs.installs, {})) {
    PlaceFor(job.partition).installs.push_back(job);
  }
  for (const PartitionId partition : std::exchange(jobs.drops, {})) {
    PlaceFor(partition).drops.push_back(partition);
  }
  if (is_slow) std::erase_if(jobs.sweeps, std::bind_front(&Prefetcher::ParkSweep, this));
  MoveJobs(ready_, jobs);
  return std::exchange(prefetches_, {});
}

Prefetcher::Reads Prefetcher::ReadsFor(const partition::ApplyJob& job) const {
  const storage::AppliedRecord& applied = machines_.applied(job.partition);
  std::set<std::string> keys;
  for (const storage::LogEntry& entry : job.entries) {
    if (entry.kind != storage::EntryKind::kCommand || entry.payload.empty()) continue;
    auto command = partition::DecodeCommand(entry.payload);
    if (!command.ok()) continue;
    for (partition::KeyWrite& write : command->mutation.writes) {
      const bool is_read = command->phase || partition::ReadsItsKey(write) ||
                           applied.size_estimate.Counts(write.key);
      if (is_read) keys.insert(std::move(write.key));
    }
  }
  const storage::Store& store = machines_.store();
  Reads reads;
  for (const std::string& key : keys) {
    if (store.Peek(job.partition, applied.generation, key)) continue;
    reads.emplace_back([&store, partition = job.partition, generation = applied.generation, key] {
      store.Get(partition, generation, key).IgnoreError();
    });
  }
  return reads;
}

node::DiskJobs& Prefetcher::PlaceFor(PartitionId partition, Reads reads) {
  const auto first = parked_.lower_bound({partition, 0});
  const bool is_behind_another = first != parked_.end() && first->first.first == partition;
  if (reads.empty() && !is_behind_another) return ready_;
  const Place place(partition, ++last_place_);
  for (std::function<void()>& read : reads) prefetches_.push_back({place, std::move(read)});
  Parked& parked = parked_[place];
  parked.unread = reads.size();
  return parked.job;
}

bool Prefetcher::ParkSweep(const partition::SweepJob& job) {
  const partition::ExpiryIndex* index = machines_.expiry_index(job.partition);
  if (index == nullptr) return false;
  const Place place(job.partition, ++last_place_);
  sweeps_.emplace(place, job);
  prefetches_.push_back(
      {place, [&store = machines_.store(), copy = *index, job] { copy.Prefetch(job, store); }});
  return true;
}

void Prefetcher::OnRead(const Place& place) {
  if (const auto sweep = sweeps_.extract(place)) return ready_.sweeps.push_back(sweep.mapped());
  --parked_.at(place).unread;
  auto at = parked_.lower_bound({place.first, 0});
  while (at != parked_.end() && at->first.first == place.first && at->second.unread == 0) {
    MoveJobs(at->second.job, ready_);
    at = parked_.erase(at);
  }
}

}  // namespace kvd::driver

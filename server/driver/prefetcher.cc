#include "server/driver/prefetcher.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "server/driver/disk_worker.h"
#include "server/partition/command.h"
#include "server/partition/edit.h"
#include "server/partition/mutate.h"
#include "server/partition/parts/part_table.h"
#include "server/partition/parts/trash.h"

namespace kvd::driver {
namespace {

// One reader fetches so many parts of a key, one after the other.
constexpr size_t kPartsPerPrefetch = 4;

// A key, the head of its parts if it has any, and some of these.
struct KeyPrefetch {
  const storage::Store& store;
  PartitionId partition;
  storage::Generation generation = 0;
  std::string key;
  std::vector<PartNumber> numbers;

  // Returns whether all could be read. `get(table, key)` returns nullopt if it cannot.
  template <typename Get>
  [[nodiscard]] bool ReadBy(const Get& get) const {
    const std::optional<storage::KnownValue> root = get(generation, key);
    if (!root || !root->value || !root->value->has_parts()) return root.has_value();
    const auto read = [&](std::optional<PartNumber> number) {
      return get(storage::PartTableOf(generation),
                 partition::PartAddress{root->value->parts, number}.Key());
    };
    const auto record = read(std::nullopt);
    if (!record || !record->value) return false;
    const auto head = partition::SetHead::Decode(record->value->value);
    return head.ok() && std::ranges::all_of(numbers, [&](PartNumber number) {
             return !head->MayHave(number) || read(number).has_value();
           });
  }

  [[nodiscard]] bool IsCached() const {
    return ReadBy(std::bind_front(&storage::Store::Peek, &store, partition));
  }

  void operator()() const {
    (void)ReadBy([this](storage::Generation table, const std::string& name) {
      auto value = store.Get(partition, table, name);
      return value.ok() ? std::optional(storage::KnownValue{*std::move(value)}) : std::nullopt;
    });
  }
};

void AddEditedParts(const partition::KeyWrite& write, std::vector<PartNumber>& numbers) {
  const auto edit = write.has_edit() ? partition::DecodeEdit(write.value) : std::nullopt;
  if (!edit || edit->base != partition::Edit::Base::kKey) return;
  for (const partition::PartChange& change : edit->parts) numbers.push_back(change.number);
}

}  // namespace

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
  const partition::PartLedger* ledger = machines_.ledger(job.partition);
  const storage::Store& store = machines_.store();
  const auto needs_no_disk = [&](const partition::KeyWrite& write) {
    if (write.action != partition::KeyWrite::Action::kPut || write.if_value) return false;
    const auto head = store.PeekHead(job.partition, applied.generation, write.key);
    return head && head->parts == 0;
  };
  std::map<std::string, std::vector<PartNumber>> keys;
  for (const storage::LogEntry& entry : job.entries) {
    if (entry.kind != storage::EntryKind::kCommand || entry.payload.empty()) continue;
    auto command = partition::DecodeCommand(entry.payload);
    if (!command.ok()) continue;
    for (const partition::KeyWrite& write : command->mutation.writes) {
      const bool is_read = command->phase || partition::ReadsItsKey(write) ||
                           applied.size_estimate.Counts(write.key) ||
                           write.action == partition::KeyWrite::Action::kEdit ||
                           (ledger != nullptr && ledger->owners.MayHave(write.key));
      if (is_read && !needs_no_disk(write)) AddEditedParts(write, keys[write.key]);
    }
  }
  Reads reads;
  for (const auto& [key, numbers] : keys) {
    std::span<const PartNumber> rest = numbers;
    do {
      const auto some = rest.first(std::min(rest.size(), kPartsPerPrefetch));
      KeyPrefetch read{store, job.partition, applied.generation, key, {some.begin(), some.end()}};
      if (!read.IsCached()) reads.emplace_back(std::move(read));
      rest = rest.subspan(some.size());
    } while (!rest.empty());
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
  const storage::Generation generation = machines_.applied(job.partition).generation;
  const partition::TrashList trash = machines_.ledger(job.partition)->trash;
  const auto read = [&store = machines_.store(), copy = *index, job, generation, trash] {
    copy.Prefetch(job, store);
    partition::NextTrashStep(store, job.partition, generation, trash).IgnoreError();
  };
  prefetches_.push_back({place, read});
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

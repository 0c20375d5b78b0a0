#include "server/storage/write_back.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/check.h"

namespace kvd::storage {
namespace {

// What a record in memory costs beside its bytes, about.
constexpr uint64_t kOverhead = 128;

// A partition is handed on after so many removals from its expiry index. Expired keys are rarely
// written again, so keeping their deletions saves nothing and makes one long pause of many short.
constexpr uint64_t kMaxRemovedDue = 64;

uint64_t SizeOf(const std::optional<StoredValue>& value) {
  return kOverhead + (value ? value->value.size() : 0);
}

uint64_t SizeOf(const std::optional<std::string>& state) {
  return kOverhead + (state ? state->size() : 0);
}

uint64_t SizeOf(const std::pair<Generation, std::string>& key) {
  return key.second.size();
}

uint64_t SizeOf(const std::pair<Generation, uint64_t>& /*client*/) {
  return 0;
}

uint64_t SizeOf(const std::pair<Generation, DueKey>& entry) {
  return entry.second.key.size();
}

uint64_t SizeOf(bool /*present*/) {
  return kOverhead;
}

bool DropsSomething(const StoreBatch& batch) {
  return std::ranges::any_of(batch.changes(), [](const StoreBatch::Change& change) {
    return std::holds_alternative<StoreBatch::DropGeneration>(change) ||
           std::holds_alternative<StoreBatch::DropPartition>(change);
  });
}

}  // namespace

// Takes each kind of change into memory.
class WriteBackStore::ChangeBuffer {
 public:
  ChangeBuffer(std::map<PartitionId, Kept>& kept, uint64_t& bytes) : kept_(kept), bytes_(bytes) {}

  void operator()(StoreBatch::Put& put) {
    Keep(Of(put.partition), &Kept::values, {put.generation, std::move(put.key)},
         std::move(put.value));
  }
  void operator()(StoreBatch::Delete& gone) {
    Keep(Of(gone.partition), &Kept::values, {gone.generation, std::move(gone.key)}, std::nullopt);
  }
  void operator()(StoreBatch::PutSession& put) {
    Keep(Of(put.partition), &Kept::sessions, {put.generation, put.session.client},
         std::move(put.session.state));
  }
  void operator()(const StoreBatch::DeleteSession& gone) {
    Keep(Of(gone.partition), &Kept::sessions, {gone.generation, gone.client}, std::nullopt);
  }
  void operator()(StoreBatch::SetDue& set) {
    Keep(Of(set.partition), &Kept::due, {set.generation, std::move(set.entry)}, set.present);
    if (!set.present && ++Of(set.partition).removed_due == kMaxRemovedDue) {
      clearing_.push_back(set.partition);
    }
  }
  void operator()(StoreBatch::SetApplied& applied) {
    Of(applied.partition).applied = std::move(applied.record);
  }
  void operator()(const StoreBatch::DropGeneration& /*drop*/) const {
    KVD_CHECK(false, "is for the store behind");
  }
  void operator()(const StoreBatch::DropPartition& /*drop*/) const {
    KVD_CHECK(false, "is for the store behind");
  }

  [[nodiscard]] const std::vector<PartitionId>& clearing() const { return clearing_; }

 private:
  // A batch names one partition after the other.
  Kept& Of(PartitionId partition) {
    if (last_ == nullptr || last_->first != partition) {
      last_ = &*kept_.try_emplace(partition).first;
    }
    return last_->second;
  }

  template <typename Map>
  void Keep(Kept& kept, Map Kept::*map, typename Map::key_type key,
            typename Map::mapped_type value) {
    const auto [at, fresh] = (kept.*map).try_emplace(std::move(key));
    const uint64_t before = fresh ? 0 : SizeOf(at->first) + SizeOf(at->second);
    at->second = std::move(value);
    const uint64_t after = SizeOf(at->first) + SizeOf(at->second);
    kept.bytes += after - before;
    bytes_ += after - before;
  }

  std::map<PartitionId, Kept>& kept_;
  uint64_t& bytes_;
  std::pair<const PartitionId, Kept>* last_ = nullptr;
  std::vector<PartitionId> clearing_;  // That have reached kMaxRemovedDue.
};

void WriteBackStore::CountPuts(const StoreBatch& batch) {
  uint64_t bytes = 0;
  for (const StoreBatch::Change& change : batch.changes()) {
    const auto* put = std::get_if<StoreBatch::Put>(&change);
    if (put != nullptr) bytes += put->key.size() + put->value.value.size();
  }
  put_bytes_.fetch_add(bytes, std::memory_order_relaxed);
}

Status WriteBackStore::Write(StoreBatch batch) {
  CountPuts(batch);
  const absl::MutexLock lock(&mu_);
  if (DropsSomething(batch)) {
    for (const StoreBatch::Change& change : batch.changes()) {
      KVD_RETURN_IF_ERROR(std::visit([this](const auto& one) ABSL_EXCLUSIVE_LOCKS_REQUIRED(
                                         mu_) { return HandOn(one.partition); },
                                     change));
    }
    return behind_.Write(std::move(batch));
  }
  ChangeBuffer buffer(kept_, bytes_);
  {
    const absl::MutexLock no_peeks(&peek_mu_);
    for (StoreBatch::Change& change : batch.changes()) std::visit(buffer, change);
  }
  for (const PartitionId partition : buffer.clearing()) KVD_RETURN_IF_ERROR(HandOn(partition));
  return MakeRoom();
}

// One partition after the other, so that no batch waits for all of them.
Status WriteBackStore::MakeRoom() {
  while (bytes_ > max_bytes_) {
    auto at = kept_.upper_bound(last_);
    if (at == kept_.end()) at = kept_.begin();
    last_ = at->first;
    KVD_RETURN_IF_ERROR(HandOn(at->first));
  }
  return OkStatus();
}

Status WriteBackStore::HandOn(PartitionId partition) const {
  const auto found = kept_.find(partition);
  if (found == kept_.end()) return OkStatus();
  Kept kept;
  {
    const absl::MutexLock no_peeks(&peek_mu_);
    kept = std::move(found->second);
    kept_.erase(found);
    handing_on_ = partition;
  }
  bytes_ -= kept.bytes;
  KVD_RETURN_IF_ERROR(behind_.Write(BatchOf(partition, std::move(kept))));
  const absl::MutexLock no_peeks(&peek_mu_);
  handing_on_.reset();
  return OkStatus();
}

StoreBatch WriteBackStore::BatchOf(PartitionId partition, Kept kept) {
  StoreBatch batch;
  // In order: the store behind then finds each place from the one before.
  std::vector<decltype(kept.values)::value_type*> values;
  values.reserve(kept.values.size());
  for (auto& each : kept.values) values.push_back(&each);
  std::ranges::sort(values, {}, [](const auto* each) -> const ValueKey& { return each->first; });
  for (auto* each : values) {
    const auto& [generation, key] = each->first;
    if (each->second) {
      batch.Add(StoreBatch::Put{partition, generation, key, *std::move(each->second)});
    } else {
      batch.Add(StoreBatch::Delete{partition, generation, key});
    }
  }
  for (auto& [client, state] : kept.sessions) {
    if (state) {
      batch.Add(
          StoreBatch::PutSession{partition, client.first, {client.second, *std::move(state)}});
    } else {
      batch.Add(StoreBatch::DeleteSession{partition, client.first, client.second});
    }
  }
  for (const auto& [entry, present] : kept.due) {
    batch.Add(StoreBatch::SetDue{partition, entry.first, entry.second, present});
  }
  if (kept.applied) batch.Add(StoreBatch::SetApplied{partition, *std::move(kept.applied)});
  return batch;
}

Status WriteBackStore::HandOnAll() const {
  std::vector<PartitionId> partitions;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [partition, kept] : kept_) partitions.push_back(partition);
  }
  for (const PartitionId partition : partitions) {
    const absl::MutexLock lock(&mu_);
    KVD_RETURN_IF_ERROR(HandOn(partition));
  }
  return OkStatus();
}

const std::optional<StoredValue>* WriteBackStore::FindKept(PartitionId partition,
                                                           Generation generation,
                                                           std::string_view key) const {
  const auto kept = kept_.find(partition);
  if (kept == kept_.end()) return nullptr;
  const auto found = kept->second.values.find(ValueName(generation, key));
  return found == kept->second.values.end() ? nullptr : &found->second;
}

StatusOr<std::optional<StoredValue>> WriteBackStore::Get(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const {
  {
    const absl::ReaderMutexLock lock(&mu_);
    if (const auto* kept = FindKept(partition, generation, key)) return *kept;
  }
  return behind_.Get(partition, generation, key);
}

StatusOr<std::optional<StoredHead>> WriteBackStore::Head(PartitionId partition,
                                                         Generation generation,
                                                         std::string_view key) const {
  {
    const absl::MutexLock lock(&mu_);
    if (const auto* kept = FindKept(partition, generation, key)) return HeadOf(*kept);
  }
  return behind_.Head(partition, generation, key);
}

std::optional<KnownValue> WriteBackStore::Peek(PartitionId partition, Generation generation,
                                               std::string_view key) const {
  if (!peek_mu_.ReaderTryLock()) return std::nullopt;
  const bool is_in_neither = handing_on_ == partition;
  std::optional<KnownValue> known;
  if (const auto* kept = FindKept(partition, generation, key)) known = KnownValue{*kept};
  peek_mu_.ReaderUnlock();
  if (known || is_in_neither) return known;
  return behind_.Peek(partition, generation, key);
}

StatusOr<std::vector<StoredKey>> WriteBackStore::Scan(PartitionId partition, Generation generation,
                                                      std::string_view from,
                                                      size_t max_keys) const {
  {
    const absl::MutexLock lock(&mu_);
    KVD_RETURN_IF_ERROR(HandOn(partition));
  }
  return behind_.Scan(partition, generation, from, max_keys);
}

StatusOr<std::vector<StoredSession>> WriteBackStore::ScanSessions(PartitionId partition,
                                                                  Generation generation,
                                                                  uint64_t from,
                                                                  size_t max_sessions) const {
  {
    const absl::MutexLock lock(&mu_);
    KVD_RETURN_IF_ERROR(HandOn(partition));
  }
  return behind_.ScanSessions(partition, generation, from, max_sessions);
}

StatusOr<std::unique_ptr<PartitionSnapshot>> WriteBackStore::OpenSnapshot(
    PartitionId partition) const {
  const absl::MutexLock lock(&mu_);
  KVD_RETURN_IF_ERROR(HandOn(partition));
  return behind_.OpenSnapshot(partition);
}

StatusOr<std::vector<DueKey>> WriteBackStore::ScanDue(PartitionId partition, Generation generation,
                                                      const DueKey& from, UnixMillis through,
                                                      size_t max_entries) const {
  {
    const absl::MutexLock lock(&mu_);
    KVD_RETURN_IF_ERROR(HandOn(partition));
  }
  return behind_.ScanDue(partition, generation, from, through, max_entries);
}

StatusOr<std::vector<PartitionId>> WriteBackStore::Partitions() const {
  KVD_RETURN_IF_ERROR(HandOnAll());
  return behind_.Partitions();
}

StatusOr<std::optional<AppliedRecord>> WriteBackStore::Applied(PartitionId partition,
                                                               Tier tier) const {
  if (tier == Tier::kLatest) {
    const absl::MutexLock lock(&mu_);
    const auto kept = kept_.find(partition);
    if (kept != kept_.end() && kept->second.applied) return kept->second.applied;
  }
  return behind_.Applied(partition, tier);
}

Status WriteBackStore::Flush() {
  KVD_RETURN_IF_ERROR(HandOnAll());
  return behind_.Flush();
}

}  // namespace kvd::storage

#include "server/storage/rocks/reclaimer.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/time/time.h"
#include "server/storage/keys.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

// If the total garbage is smaller than this, it is left to RocksDB's own compactions.
constexpr uint64_t kWorthIt = uint64_t{8} << 20U;

// The same for deleted entries of the key index.
constexpr uint64_t kManyEntries = 100'000;

// Bytes that a record takes in a file in addition to its key and value.
constexpr uint64_t kOverhead = 35;

constexpr absl::Duration kTryAgainAfter = absl::Seconds(20);

// A search for garbage seeks in every partition, and a node that receives small snapshots flushes
// several times a second. So searches are this far apart for each partition, up to kTryAgainAfter.
constexpr absl::Duration kPausePerPartition = absl::Milliseconds(40);

constexpr PartitionId kLastPartition{std::numeric_limits<uint32_t>::max()};

// Parts in the trash count too, because a compaction cannot drop them yet.
uint64_t BytesOfValues(const AppliedRecord& applied) {
  constexpr uint64_t kPartKeyBytes = 16;
  const DataSize keys = applied.size_estimate.total();
  auto [parts, trash] = applied.parts.value_or(PartTotals());
  parts += trash;
  return keys.bytes + keys.keys * kOverhead + parts.bytes +
         parts.count * (kOverhead + kPartKeyBytes);
}

}  // namespace

Reclaimer::Reclaimer(Database& db, uint64_t busy_bytes)
    : db_(db), busy_bytes_(busy_bytes), thread_([this] { Run(); }) {}

Reclaimer::~Reclaimer() {
  {
    const absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  db_.StopMerging();
  thread_.join();
}

void Reclaimer::OnFlushed() {
  flushed_sequence_ = db_.sequence();
  const uint64_t flushed = db_.flushed_bytes();
  const absl::MutexLock lock(&mu_);
  const uint64_t since = flushed - std::exchange(flushed_bytes_, flushed);
  changed_ = changed_ || since > 0;
  const bool is_busy = put_bytes_.exchange(0) >= busy_bytes_;
  if (removed_due_.exchange(0) >= kMassExpiry && ++postponed_ <= kMaxPostponed) return;
  postponed_ = 0;
  asked_ = asked_ || (changed_ && !is_busy);
  if (is_busy) busy_flushes_ = (busy_flushes_ + 1) % kBusyFlushesPerMerge;
  if (is_busy && busy_flushes_ == 0 && db_.UsesLastLevel()) asked_while_busy_ = true;
}

void Reclaimer::Run() {
  const auto wanted = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return asked_ || asked_while_busy_ || stopping_;
  };
  while (true) {
    bool is_busy = false;
    {
      const absl::MutexLock lock(&mu_, absl::Condition(&wanted));
      if (stopping_) return;
      is_busy = !std::exchange(asked_, false);
      asked_while_busy_ = false;
      changed_ = is_busy;  // The other partitions wait for a quiet flush.
    }
    if (Reclaim(is_busy).ok()) {
      const absl::Duration pause = kPausePerPartition * static_cast<int64_t>(stays_.size());
      const absl::MutexLock lock(&mu_);
      mu_.AwaitWithTimeout(absl::Condition(&stopping_), std::min(pause, kTryAgainAfter));
      continue;
    }
    // Reclaim() failed. `db_` has already recorded corruption and fatal errors. A lack of space, or
    // a snapshot that still needs the garbage, may be temporary, so retry later.
    const absl::MutexLock lock(&mu_);
    changed_ = true;
    mu_.AwaitWithTimeout(absl::Condition(&wanted), kTryAgainAfter);
    (is_busy ? asked_while_busy_ : asked_) = true;
  }
}

Status Reclaimer::Reclaim(bool is_busy) {
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto worst, WorstStretch());
    if (!worst) return is_busy ? OkStatus() : ReclaimIndex();
    KVD_RETURN_IF_ERROR(Merge(worst->from, worst->to));
    KVD_ASSIGN_OR_RETURN(stays_[worst->partition], GarbageIn(*worst, BytesOnDisk()));
    if (is_busy) return OkStatus();
  }
}

Status Reclaimer::ReclaimIndex() {
  const uint64_t deleted = deleted_entries_;
  if (deleted < kManyEntries) return OkStatus();
  KVD_ASSIGN_OR_RETURN(const std::vector<Stretch> stretches, Stretches());
  uint64_t keys = 0;
  for (const Stretch& stretch : stretches) {
    if (stretch.applied) keys += stretch.applied->size_estimate.total().keys;
  }
  if (deleted < keys / 3) return OkStatus();
  KVD_RETURN_IF_ERROR(Merge(KeyIndexBound(""), EndOfKeyIndex()));
  deleted_entries_ -= deleted;
  return OkStatus();
}

Status Reclaimer::Merge(const std::string& from, const std::string& to) {
  if (!db_.HasMomentBefore(flushed_sequence_)) return db_.Merge(from, to);
  return MakeStatus(StatusCode::kUnavailable, "a snapshot still needs the garbage");
}

double Reclaimer::BytesOnDisk() const {
  return db_.BytesOnDisk(db_.BytesIn(KeyIndexBound(""), EndOfKeyIndex()));
}

StatusOr<std::vector<Reclaimer::Stretch>> Reclaimer::Stretches() const {
  const std::string end = EndOfPartition(kLastPartition);
  std::string from = AppliedKey(PartitionId{0});
  std::vector<Stretch> stretches = {{.partition = {}, .from = from, .to = end}};
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto record, db_.Glance(from, end));
    const auto partition = record ? PartitionOfDataKey(record->key) : std::nullopt;
    if (!partition) return stretches;
    from = EndOfPartition(*partition);
    if (record->key != AppliedKey(*partition)) continue;  // A snapshot is being received.
    KVD_ASSIGN_OR_RETURN(auto applied, DecodeApplied(*partition, record->value));
    stretches.back().to = record->key;
    if (stretches.back().from == record->key) stretches.clear();  // The previous range is empty.
    stretches.push_back(
        {.partition = *partition, .from = record->key, .to = end, .applied = std::move(applied)});
  }
}

StatusOr<std::optional<Reclaimer::Stretch>> Reclaimer::WorstStretch() {
  // Estimating garbage reads from the files, so skip it for a small database.
  if (db_.BytesIn(AppliedKey(PartitionId{0}), EndOfPartition(kLastPartition)) < kWorthIt) {
    return std::nullopt;
  }
  KVD_ASSIGN_OR_RETURN(std::vector<Stretch> stretches, Stretches());
  const double bytes_on_disk = BytesOnDisk();
  uint64_t total = 0;
  for (Stretch& stretch : stretches) {
    stretch.bytes = db_.BytesIn(stretch.from, stretch.to);
    KVD_ASSIGN_OR_RETURN(const uint64_t found, GarbageIn(stretch, bytes_on_disk));
    uint64_t& stays = stays_[stretch.partition];
    stays = std::min(stays, found);
    const uint64_t garbage = found - stays;
    if (garbage > stretch.bytes / 4) stretch.garbage = garbage;
    total += stretch.garbage;
  }
  if (total < kWorthIt) return std::nullopt;
  return *std::ranges::max_element(stretches, {}, &Stretch::garbage);
}

// `bytes_on_disk` is the compression ratio, from BytesOnDisk().
StatusOr<uint64_t> Reclaimer::GarbageIn(const Stretch& stretch, double bytes_on_disk) const {
  const auto& applied = stretch.applied;
  const Generation generation = applied ? applied->generation : 0;
  // A partition that is receiving a snapshot is skipped until the snapshot is complete.
  const std::string next = BeginOfGeneration(stretch.partition, generation + 1);
  KVD_ASSIGN_OR_RETURN(const auto received, db_.Glance(next, stretch.to));
  if (received) return 0;
  uint64_t used = 0;
  if (applied) {
    const auto bytes = static_cast<double>(BytesOfValues(*applied));
    used = static_cast<uint64_t>(bytes * bytes_on_disk) +
           db_.BytesIn(BeginOfGeneration(stretch.partition, generation),
                       EndOfSessions(stretch.partition, generation)) +
           db_.BytesIn(EndOfValues(stretch.partition, generation),
                       DataKey(stretch.partition, PartTableOf(generation), ""));
  }
  const uint64_t bytes = db_.BytesIn(stretch.from, stretch.to);
  return bytes - std::min(bytes, used);
}

}  // namespace kvd::storage

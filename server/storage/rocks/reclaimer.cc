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

// By how much `a` exceeds `b`, or 0.
uint64_t Excess(uint64_t a, uint64_t b) {
  return a - std::min(a, b);
}

Status SnapshotNeedsGarbage() {
  return MakeStatus(StatusCode::kUnavailable, "a snapshot still needs the garbage");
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
      pending_.clear();
      pending_in_index_.reset();
      has_waited_ = false;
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
    KVD_ASSIGN_OR_RETURN(std::vector<Stretch> stretches, WorthCompacting());
    const size_t waiting = std::erase_if(stretches, [this](const Stretch& stretch) {
      return db_.HasMomentBefore(pending_.at(stretch.partition).found.sequence);
    });
    has_waited_ = has_waited_ || waiting > 0;
    if (stretches.empty()) {
      if (!is_busy) KVD_RETURN_IF_ERROR(ReclaimIndex());
      return waiting > 0 ? SnapshotNeedsGarbage() : OkStatus();
    }
    const Stretch& worst = *std::ranges::max_element(stretches, {}, &Stretch::garbage);
    KVD_RETURN_IF_ERROR(db_.Merge(worst.from, worst.to, /*rewrites_lowest=*/has_waited_));
    // Snapshots may have kept the newer garbage, so it does not count as garbage that stays.
    const uint64_t newer = worst.garbage - pending_.at(worst.partition).found.amount;
    pending_.erase(worst.partition);
    KVD_ASSIGN_OR_RETURN(const uint64_t left, GarbageIn(worst, BytesOnDisk()));
    stays_[worst.partition] = Excess(left, newer);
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
  const Found latest{.sequence = db_.sequence(), .amount = deleted};
  if (!pending_in_index_ || !db_.HasMomentBefore(latest.sequence)) pending_in_index_ = latest;
  if (db_.HasMomentBefore(pending_in_index_->sequence)) return SnapshotNeedsGarbage();
  KVD_RETURN_IF_ERROR(db_.Merge(KeyIndexBound(""), EndOfKeyIndex()));
  deleted_entries_ -= pending_in_index_->amount;
  pending_in_index_.reset();
  return OkStatus();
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

// Each of the returned stretches has an entry in `pending_`.
StatusOr<std::vector<Reclaimer::Stretch>> Reclaimer::WorthCompacting() {
  std::vector<Stretch> worth;
  // Estimating garbage reads from the files, so skip it for a small database.
  if (db_.BytesIn(AppliedKey(PartitionId{0}), EndOfPartition(kLastPartition)) < kWorthIt) {
    return worth;
  }
  KVD_ASSIGN_OR_RETURN(std::vector<Stretch> stretches, Stretches());
  const double bytes_on_disk = BytesOnDisk();
  uint64_t total = 0;
  for (Stretch& stretch : stretches) {
    stretch.bytes = db_.BytesIn(stretch.from, stretch.to);
    KVD_ASSIGN_OR_RETURN(const uint64_t found, GarbageIn(stretch, bytes_on_disk));
    uint64_t& stays = stays_[stretch.partition];
    stays = std::min(stays, found);
    stretch.garbage = found - stays;
    if (stretch.garbage <= stretch.bytes / 4) {
      pending_.erase(stretch.partition);
      continue;
    }
    UpdatePending(stretch, bytes_on_disk);
    total += stretch.garbage;
    worth.push_back(std::move(stretch));
  }
  if (total < kWorthIt) worth.clear();
  return worth;
}

// Other compactions, such as that of a partition in the same file, may drop the garbage that was
// found, while newer garbage takes its place. The wait then begins again for the newer garbage.
void Reclaimer::UpdatePending(const Stretch& stretch, double bytes_on_disk) {
  const uint64_t live_bytes = stretch.applied ? BytesOfValues(*stretch.applied) : 0;
  Pending& pending = pending_[stretch.partition];
  Found& found = pending.found;
  // Compare only the garbage that existed at the previous search.
  const auto deleted = static_cast<double>(Excess(pending.live_bytes, live_bytes));
  const uint64_t left = Excess(stretch.garbage, static_cast<uint64_t>(deleted * bytes_on_disk));
  // As long as snapshots see the garbage that was found, compactions can only drop newer garbage.
  if (!db_.HasMomentBefore(found.sequence))
    found.amount = Excess(found.amount, Excess(pending.garbage, left));
  found.amount = std::min(found.amount, left);

  const uint64_t sequence = db_.sequence();
  if (found.amount <= stretch.bytes / 4 || !db_.HasMomentBefore(sequence))
    found = {.sequence = sequence, .amount = stretch.garbage};
  pending.garbage = stretch.garbage;
  pending.live_bytes = live_bytes;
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
  return Excess(bytes, used);
}

}  // namespace kvd::storage

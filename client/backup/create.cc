#include "client/backup/create.h"

#include <algorithm>
#include <future>
#include <limits>
#include <optional>
#include <set>
#include <stop_token>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/backup/piece_writer.h"
#include "common/check.h"

namespace kvd::backup {
namespace {

constexpr UnixMillis kCheckpointEveryMillis = 1000;

// The disk space that a backup needs is estimated after this many partitions have been copied.
constexpr uint32_t kSampledPartitions = 4;

// Each incremental backup spreads a partition's values over more small pieces. Above this many
// pieces per key list, the partition is copied in full again. The limit varies by partition, so
// that not all partitions are copied in full by the same backup.
size_t MaxPiecesPerKeyList(uint32_t partition) {
  return 48 + partition % 48;
}

constexpr UnixMillis kPinAfterLossMillis = 7 * kMillisPerDay;

// Between 12 and 23 hours, so that no single frequent backup checks all partitions.
UnixMillis CheckIntervalOf(uint32_t partition) {
  return 12 * kMillisPerHour + partition % 128 * kMillisPerHour / 12;
}

// A checkpoint has an empty record for an unfinished partition that comes before a finished one.
bool HasCopy(const std::vector<PartitionRecord>& records, size_t partition) {
  return partition < records.size() && records[partition].index != 0;
}

class Creation {
 public:
  Creation(Folder& folder, std::span<const ReadStream> streams, const Manifest& head,
           const PieceSizes& sizes, Cadence cadence, UnixMillis cluster_time)
      : folder_(folder),
        streams_(streams),
        sizes_(sizes),
        is_frequent_(cadence == Cadence::kFrequent),
        cluster_time_(cluster_time),
        checkpoint_id_(ManifestId::OfCheckpoint(head.series)),
        manifest_(head) {}

  StatusOr<Created> Run() {
    KVD_RETURN_IF_ERROR(FindBases());
    Status copied = CopyAll();
    while (copied.code() == kStartOver || (copied.ok() && WidenCheckIfDamaged()))
      copied = CopyAll();
    const absl::MutexLock lock(&mu_);
    if (!copied.ok()) {
      if (copied_ != resumed_) CheckpointLocked().IgnoreError();
      return copied;
    }
    KVD_CHECK_OP(==, pass_.finished, manifest_.partition_count);
    KVD_RETURN_IF_ERROR(pieces_.Flush());
    const Source& source = streams_.front().source;
    manifest_.partitions = copied_;
    manifest_.is_one_moment = source.is_one_moment();
    manifest_.finished_at = source.Now();
    manifest_.written_bytes = folder_.written_bytes();
    created_.backup = {folder_.NextId(manifest_.started_at), manifest_};
    created_.skipped_partitions = static_cast<uint32_t>(pass_.skipped.size());
    KVD_RETURN_IF_ERROR(PinIfKeysAreLostLocked());
    KVD_RETURN_IF_ERROR(NoteClock());
    KVD_RETURN_IF_ERROR(folder_.WriteManifest(created_.backup.id, manifest_));
    KVD_RETURN_IF_ERROR(ConfirmOrWithdraw(created_.backup.id, pass_.skipped));
    KVD_RETURN_IF_ERROR(folder_.RemoveManifest(checkpoint_id_));
    folder_.ForgetDamage([this](const Digest& piece) { return folder_.CheckPiece(piece).ok(); });
    return created_;
  }

 private:
  // One attempt to read all partitions.
  struct Pass {
    Status status;
    uint32_t finished = 0;
    std::set<uint32_t> skipped;
    uint32_t sampled = 0;  // Finished partitions that no earlier run or pass had copied.
    uint64_t least_added = std::numeric_limits<uint64_t>::max();  // By one of those, in bytes.
  };

  Status FindBases() {
    const absl::MutexLock lock(&mu_);
    // Reuse values from the backup with the highest number, which was written last. Sorting by log
    // index would pick another one if the cluster has since been started from old copies of its
    // data.
    std::vector<ManifestId> backups = folder_.backups();
    std::ranges::stable_sort(backups, {}, &ManifestId::number);
    for (const ManifestId& id : backups) KVD_RETURN_IF_ERROR(ConsiderLocked(id, latest_));
    Backup checkpoint;
    for (const ManifestId& id : folder_.checkpoints()) {
      KVD_RETURN_IF_ERROR(ConsiderLocked(id, checkpoint));
    }
    resumed_ = std::move(checkpoint.manifest.partitions);
    copied_ = resumed_;
    const auto damaged = folder_.ListDamagedPieces();
    if (damaged.ok()) damaged_.insert(damaged->begin(), damaged->end());
    checks_all_ = checks_all_ || !damaged.ok();
    return OkStatus();
  }

  Status ConsiderLocked(const ManifestId& id, Backup& base) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    auto found = folder_.ReadManifest(id);
    if (found.status().code() == StatusCode::kUnimplemented) return found.status();
    created_.damage.Update(found.status());
    if (found.ok() && found->series == manifest_.series &&
        found->partition_count == manifest_.partition_count) {
      if (id.number() != 0) history_.push_back({id, found->keys(), found->started_at});
      base = {id, *std::move(found)};
    }
    return OkStatus();
  }

  // Comes before the manifest, so that no prune sees the new backup without the pin.
  Status PinIfKeysAreLostLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    // Either clock may be wrong, so each question gets the time that keeps more.
    const auto [earlier, later] = std::minmax(manifest_.started_at, cluster_time_);
    history_.push_back({created_.backup.id, manifest_.keys(), manifest_.started_at});
    std::vector<KeyCount> marks = HighWaterMarks(history_, earlier);
    if (!is_frequent_) std::erase_if(marks, [](auto& mark) { return mark.keys < kKeysWorthAPin; });
    KVD_ASSIGN_OR_RETURN(created_.before_loss, PinIfKeysAreLost(folder_, history_, std::move(marks),
                                                                later + kPinAfterLossMillis));
    return OkStatus();
  }

  // A prune has no cluster to ask, and must not take a jump of the clock for time that has passed.
  Status NoteClock() {
    const UnixMillis ahead = manifest_.started_at - std::min(manifest_.started_at, cluster_time_);
    if (ahead < kMillisPerHour) return folder_.WriteClockNote({});
    const UnixMillis noted = folder_.ReadClockNote().value_or(ClockNote()).ahead_by;
    if (std::max(ahead, noted) - std::min(ahead, noted) < kMillisPerHour) return OkStatus();
    return folder_.WriteClockNote({manifest_.started_at, ahead});
  }

  // A folder with one damaged file may have more. Returns whether another pass must look for them.
  bool WidenCheckIfDamaged() {
    const absl::MutexLock lock(&mu_);
    return !created_.damage.ok() && !std::exchange(checks_all_, true);
  }

  Status CopyAll() {
    KVD_RETURN_IF_ERROR(BeginPass());
    std::vector<std::future<void>> others;
    for (const ReadStream& stream : streams_.subspan(1)) {
      // If no thread can be started, get() runs the stream.
      others.push_back(std::async(std::launch::async | std::launch::deferred,
                                  [this, &stream] { OnStreamEnded(CopyStream(stream)); }));
    }
    OnStreamEnded(CopyStream(streams_.front()));
    for (std::future<void>& other : others) other.get();
    const absl::MutexLock lock(&mu_);
    return pass_.status;
  }

  Status BeginPass() {
    const absl::MutexLock lock(&mu_);
    interrupted_ = copied_;
    pass_ = Pass();
    created_.resumed_partitions = 0;
    stop_ = std::stop_source();
    return pieces_.Flush();
  }

  // The first failure stops the other streams, whose errors then mean nothing.
  void OnStreamEnded(const Status& status) {
    if (status.ok() || !stop_.request_stop()) return;
    const absl::MutexLock lock(&mu_);
    pass_.status = status;
  }

  [[nodiscard]] Status CheckNotStopped() const {
    if (!stop_.stop_requested()) return OkStatus();
    return MakeStatus(StatusCode::kCancelled, "another stream of the backup has failed");
  }

  Status CopyStream(const ReadStream& stream) {
    stream.source.StopOn(stop_.get_token());
    std::vector<std::pair<uint32_t, client::PartitionState>> to_read;
    for (const uint32_t partition : stream.partitions) {
      client::PartitionState state;
      if (is_frequent_) {
        KVD_ASSIGN_OR_RETURN(state, stream.source.StateOf(partition));
      }
      if (MaySkip(partition, state)) {
        Skip(stream.source, partition, state);
      } else {
        to_read.emplace_back(partition, state);
      }
    }
    for (size_t at = 0; at < to_read.size(); ++at) {
      const bool is_last = at + 1 == to_read.size();
      stream.source.Expect(is_last ? std::nullopt : std::optional(StartOf(to_read[at + 1].first)));
      KVD_RETURN_IF_ERROR(Copy(stream.source, to_read[at].first, to_read[at].second));
    }
    return OkStatus();
  }

  // Also after the clock has gone back.
  [[nodiscard]] bool IsCheckDue(uint32_t partition, const PartitionRecord& record) const {
    const UnixMillis now = manifest_.started_at;
    return checks_all_ || record.checked_at == 0 || now < record.checked_at ||
           now - record.checked_at >= CheckIntervalOf(partition);
  }

  [[nodiscard]] bool MaySkip(uint32_t partition, const client::PartitionState& state) const {
    const PartitionRecord* earlier = EarlierCopyOf(partition);
    if (earlier == nullptr || state.stamp == 0 || state.stamp != earlier->stamp) return false;
    return !IsCheckDue(partition, *earlier) && CheckKeyListsExist(*earlier).ok() &&
           (damaged_.empty() || CountPieces(*earlier, /*reads_them=*/false).ok());
  }

  void Skip(Source& source, uint32_t partition, const client::PartitionState& state) {
    PartitionRecord record = *EarlierCopyOf(partition);
    record.index = state.index;
    source.OnSkipped(record);
    const absl::MutexLock lock(&mu_);
    pass_.skipped.insert(partition);
    FinishLocked(partition, std::move(record));
  }

  void FinishLocked(uint32_t partition, PartitionRecord record) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (partition >= copied_.size()) copied_.resize(size_t{partition} + 1);
    copied_[partition] = std::move(record);
    ++pass_.finished;
  }

  Status Copy(Source& source, uint32_t partition, const client::PartitionState& state) {
    Base base{.partition = BaseOf(partition),
              .read_key_list = [this](const Digest& list) { return folder_.ReadKeyList(list); },
              .read_values = [this](const Digest& piece) { return folder_.ReadValues(piece); },
              .is_frequent = is_frequent_};
    uint64_t added = 0;
    const PieceSink sink = [&](const Piece& piece) {
      if (!folder_.CheckPieceExists(piece.digest).ok()) added += piece.bytes.size();
      const absl::MutexLock lock(&mu_);
      return pieces_.Add(piece);
    };
    while (true) {
      KVD_RETURN_IF_ERROR(CheckNotStopped());
      auto record = CopyPartition(source, partition, base, sizes_, sink);
      if (record.ok() && is_frequent_) {
        const bool is_checked = IsCheckDue(partition, base.partition);
        record->checked_at = is_checked ? manifest_.started_at : base.partition.checked_at;
        // Another stream may have replaced the cut that `state` is of.
        if (record->index == state.index) record->stamp = state.stamp;
      }
      if (record.ok()) return OnCopied(source, partition, *std::move(record), added);
      if (record.status().code() == StatusCode::kAborted) continue;
      if (!IsDamage(record.status()) || base.partition.index == 0) return record.status();
      base.partition = {};
      const absl::MutexLock lock(&mu_);
      ++created_.reread_partitions;
    }
  }

  Status OnCopied(const Source& source, uint32_t partition, PartitionRecord record,
                  uint64_t added) {
    const absl::MutexLock lock(&mu_);
    FinishLocked(partition, std::move(record));
    if (!HasCopy(interrupted_, partition)) KVD_RETURN_IF_ERROR(SampleSpaceLocked(added));
    if (source.Now() < next_checkpoint_) return OkStatus();
    KVD_RETURN_IF_ERROR(CheckpointLocked());
    next_checkpoint_ = source.Now() + kCheckpointEveryMillis;
    return OkStatus();
  }

  // Fails if the remaining partitions would not fit even at the size of the smallest sample.
  Status SampleSpaceLocked(uint64_t added) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    pass_.least_added = std::min(pass_.least_added, added);
    if (++pass_.sampled != kSampledPartitions) return OkStatus();
    size_t left = 0;
    for (uint32_t i = 0; i < manifest_.partition_count; ++i) left += HasCopy(copied_, i) ? 0 : 1;
    // Each other stream may have stored most of a partition already.
    left -= std::min(left, streams_.size() - 1);
    KVD_RETURN_IF_ERROR(pieces_.Flush());
    return folder_.RequireSpace(pass_.least_added * left);
  }

  [[nodiscard]] const PartitionRecord* EarlierCopyOf(uint32_t partition) const {
    if (HasCopy(interrupted_, partition)) return &interrupted_[partition];
    const std::vector<PartitionRecord>& latest = latest_.manifest.partitions;
    return partition < latest.size() ? &latest[partition] : nullptr;
  }

  [[nodiscard]] Source::Start StartOf(uint32_t partition) const {
    const PartitionRecord* earlier = EarlierCopyOf(partition);
    return {partition, earlier != nullptr ? earlier->index : 0};
  }

  PartitionRecord BaseOf(uint32_t partition) {
    const PartitionRecord* earlier = EarlierCopyOf(partition);
    if (earlier == nullptr) return {};
    const PartitionRecord& record = *earlier;
    const auto pieces = CountPieces(record, IsCheckDue(partition, record));
    if (stop_.stop_requested()) return {};
    const absl::MutexLock lock(&mu_);
    if (!pieces.ok()) {
      ++created_.reread_partitions;
      created_.damage.Update(pieces.status());
      return {};
    }
    if (*pieces > record.key_lists.size() * MaxPiecesPerKeyList(partition)) return {};
    if (HasCopy(resumed_, partition)) ++created_.resumed_partitions;
    return record;
  }

  // Counts the pieces that hold the partition's values. Fails if one is missing or known to be
  // damaged, and with `reads_them` if any is damaged.
  [[nodiscard]] StatusOr<size_t> CountPieces(const PartitionRecord& record, bool reads_them) const {
    std::set<Digest> seen;
    for (const Digest& digest : record.key_lists) {
      KVD_RETURN_IF_ERROR(CheckNotStopped());
      KVD_ASSIGN_OR_RETURN(const KeyList list, folder_.ReadKeyList(digest));
      for (const ValuePiece& piece : list.pieces) {
        if (!seen.insert(piece.digest).second) continue;
        const bool may_pass = !reads_them && !damaged_.contains(piece.digest) &&
                              folder_.CheckPieceExists(piece.digest).ok();
        if (!may_pass) KVD_RETURN_IF_ERROR(folder_.CheckPiece(piece.digest));
      }
    }
    return seen.size();
  }

  // Removes the new manifest if a file that it refers to is missing. That can happen if file locks
  // do not work and a prune ran at the same time.
  Status ConfirmOrWithdraw(const ManifestId& id, const std::set<uint32_t>& skipped) {
    Status whole = CheckFilesExist(id, skipped);
    if (whole.ok()) return whole;
    folder_.RemoveManifest(id).IgnoreError();
    return MakeStatus(whole.code(), Message(whole) +
                                        "; the file system lost it, or a prune ran meanwhile. No "
                                        "backup was made; run it again");
  }

  [[nodiscard]] Status CheckFilesExist(const ManifestId& id,
                                       const std::set<uint32_t>& skipped) const {
    KVD_ASSIGN_OR_RETURN(const Manifest manifest, folder_.ReadManifest(id));
    for (uint32_t partition = 0; partition < manifest.partitions.size(); ++partition) {
      const PartitionRecord& record = manifest.partitions[partition];
      if (skipped.contains(partition)) {
        KVD_RETURN_IF_ERROR(CheckKeyListsExist(record));
      } else {
        KVD_RETURN_IF_ERROR(CountPieces(record, /*reads_them=*/false).status());
      }
    }
    return OkStatus();
  }

  [[nodiscard]] Status CheckKeyListsExist(const PartitionRecord& record) const {
    for (const Digest& list : record.key_lists) KVD_RETURN_IF_ERROR(folder_.CheckPieceExists(list));
    return OkStatus();
  }

  Status CheckpointLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    KVD_RETURN_IF_ERROR(pieces_.Flush());
    Manifest checkpoint = manifest_;
    checkpoint.partitions = copied_;
    return folder_.WriteManifest(checkpoint_id_, checkpoint);
  }

  Folder& folder_;
  const std::span<const ReadStream> streams_;
  const PieceSizes& sizes_;
  const bool is_frequent_;
  const UnixMillis cluster_time_;
  const ManifestId checkpoint_id_;

  // These are assigned only while no stream runs.
  Manifest manifest_;
  Backup latest_;
  std::vector<KeyCount> history_;
  std::set<Digest> damaged_;                  // The pieces that were noted before this run.
  std::vector<PartitionRecord> resumed_;      // The checkpoint of an earlier run.
  std::vector<PartitionRecord> interrupted_;  // `copied_` at the start of this pass.
  std::stop_source stop_;
  bool checks_all_ = !is_frequent_;

  absl::Mutex mu_;  // Also held for each write to the folder.
  PieceWriter pieces_ ABSL_GUARDED_BY(mu_){folder_};
  std::vector<PartitionRecord> copied_ ABSL_GUARDED_BY(mu_);  // By this or an earlier pass or run.
  Pass pass_ ABSL_GUARDED_BY(mu_);
  UnixMillis next_checkpoint_ ABSL_GUARDED_BY(mu_) = 0;
  Created created_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

StatusOr<Created> Create(Folder& folder, std::span<const ReadStream> streams, const Manifest& head,
                         const PieceSizes& sizes, Cadence cadence,
                         std::optional<UnixMillis> cluster_time) {
  KVD_CHECK(!streams.empty(), "a backup has a stream");
  return Creation(folder, streams, head, sizes, cadence, cluster_time.value_or(head.started_at))
      .Run();
}

}  // namespace kvd::backup

#include "client/backup/create.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "client/backup/piece_writer.h"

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

class Creation {
 public:
  Creation(Folder& folder, Source& source, const Manifest& head, const PieceSizes& sizes)
      : folder_(folder),
        source_(source),
        sizes_(sizes),
        checkpoint_id_(ManifestId::OfCheckpoint(head.series)),
        manifest_(head) {}

  StatusOr<Created> Run() {
    KVD_RETURN_IF_ERROR(FindBases());
    resumed_ = interrupted_.size();
    Status copied = CopyAll();
    while (copied.code() == kStartOver) {
      interrupted_ = CopiedSoFar();
      manifest_.partitions.clear();
      created_.resumed_partitions = 0;
      copied = CopyAll();
    }
    if (!copied.ok()) {
      if (!manifest_.partitions.empty()) Checkpoint().IgnoreError();
      return copied;
    }
    manifest_.is_one_moment = source_.is_one_moment();
    manifest_.finished_at = source_.Now();
    manifest_.written_bytes = folder_.written_bytes();
    created_.backup = {folder_.NextId(manifest_.started_at), manifest_};
    KVD_RETURN_IF_ERROR(folder_.WriteManifest(created_.backup.id, manifest_));
    KVD_RETURN_IF_ERROR(ConfirmOrWithdraw(created_.backup.id));
    KVD_RETURN_IF_ERROR(folder_.RemoveManifest(checkpoint_id_));
    return created_;
  }

 private:
  Status FindBases() {
    // Reuse values from the backup with the highest number, which was written last. Sorting by log
    // index would pick another one if the cluster has since been started from old copies of its
    // data.
    std::vector<ManifestId> backups = folder_.backups();
    std::ranges::stable_sort(backups, {}, &ManifestId::number);
    for (const ManifestId& id : backups) KVD_RETURN_IF_ERROR(Consider(id, latest_));
    for (const ManifestId& id : folder_.checkpoints()) {
      KVD_RETURN_IF_ERROR(Consider(id, interrupted_));
    }
    return OkStatus();
  }

  Status Consider(const ManifestId& id, std::vector<PartitionRecord>& partitions) {
    auto found = folder_.ReadManifest(id);
    if (found.status().code() == StatusCode::kUnimplemented) return found.status();
    created_.damage.Update(found.status());
    if (found.ok() && found->series == manifest_.series &&
        found->partition_count == manifest_.partition_count) {
      partitions = std::move(found->partitions);
    }
    return OkStatus();
  }

  Status CopyAll() {
    uint64_t least_added = std::numeric_limits<uint64_t>::max();
    KVD_RETURN_IF_ERROR(pieces_.Flush());
    uint64_t written = folder_.written_bytes();
    const size_t sampled_until = interrupted_.size() + kSampledPartitions;
    for (uint32_t partition = 0; partition < manifest_.partition_count; ++partition) {
      if (partition == sampled_until) {
        KVD_RETURN_IF_ERROR(
            folder_.RequireSpace(least_added * (manifest_.partition_count - partition)));
      }
      const PartitionRecord* next = EarlierCopyOf(partition + 1);
      source_.Expect(next != nullptr ? next->index : 0);
      KVD_ASSIGN_OR_RETURN(PartitionRecord record, Copy(partition));
      manifest_.partitions.push_back(std::move(record));
      if (partition < sampled_until) {
        KVD_RETURN_IF_ERROR(pieces_.Flush());
        const uint64_t before = std::exchange(written, folder_.written_bytes());
        if (partition >= interrupted_.size()) least_added = std::min(least_added, written - before);
      }
      if (source_.Now() >= next_checkpoint_) KVD_RETURN_IF_ERROR(Checkpoint());
    }
    return pieces_.Flush();
  }

  StatusOr<PartitionRecord> Copy(uint32_t partition) {
    Base base{BaseOf(partition), [this](const Digest& list) { return folder_.ReadKeyList(list); }};
    const PieceSink sink = [this](const Piece& piece) { return pieces_.Add(piece); };
    while (true) {
      auto record = CopyPartition(source_, partition, base, sizes_, sink);
      if (record.status().code() == StatusCode::kAborted) continue;
      if (!IsDamage(record.status()) || base.partition.index == 0) return record;
      ++created_.reread_partitions;
      base.partition = {};
    }
  }

  [[nodiscard]] const PartitionRecord* EarlierCopyOf(uint32_t partition) const {
    if (partition < interrupted_.size()) return &interrupted_[partition];
    return partition < latest_.size() ? &latest_[partition] : nullptr;
  }

  PartitionRecord BaseOf(uint32_t partition) {
    if (EarlierCopyOf(partition) == nullptr) return {};
    const PartitionRecord& record = *EarlierCopyOf(partition);
    const auto pieces = CountIntactPieces(record);
    if (!pieces.ok()) {
      ++created_.reread_partitions;
      created_.damage.Update(pieces.status());
      return {};
    }
    if (*pieces > record.key_lists.size() * MaxPiecesPerKeyList(partition)) return {};
    if (partition < resumed_) ++created_.resumed_partitions;
    return record;
  }

  // Counts the pieces that hold the partition's values. Fails unless all are intact.
  [[nodiscard]] StatusOr<size_t> CountIntactPieces(const PartitionRecord& record) const {
    std::set<Digest> seen;
    for (const Digest& digest : record.key_lists) {
      KVD_ASSIGN_OR_RETURN(const KeyList list, folder_.ReadKeyList(digest));
      for (const ValuePiece& piece : list.pieces) {
        if (seen.insert(piece.digest).second) KVD_RETURN_IF_ERROR(folder_.CheckPiece(piece.digest));
      }
    }
    return seen.size();
  }

  // Removes the new manifest if a file that it refers to is missing. That can happen if file locks
  // do not work and a prune ran at the same time.
  Status ConfirmOrWithdraw(const ManifestId& id) {
    Status whole = CheckFilesExist(id);
    if (whole.ok()) return whole;
    folder_.RemoveManifest(id).IgnoreError();
    return MakeStatus(whole.code(), Message(whole) +
                                        "; the file system lost it, or a prune ran meanwhile. No "
                                        "backup was made; run it again");
  }

  [[nodiscard]] Status CheckFilesExist(const ManifestId& id) const {
    KVD_ASSIGN_OR_RETURN(const Manifest manifest, folder_.ReadManifest(id));
    for (const PartitionRecord& record : manifest.partitions) {
      for (const Digest& digest : record.key_lists) {
        KVD_ASSIGN_OR_RETURN(const KeyList list, folder_.ReadKeyList(digest));
        for (const ValuePiece& piece : list.pieces) {
          KVD_RETURN_IF_ERROR(folder_.CheckPieceExists(piece.digest));
        }
      }
    }
    return OkStatus();
  }

  // The finished partitions, followed by those of an earlier, interrupted run.
  [[nodiscard]] std::vector<PartitionRecord> CopiedSoFar() const {
    std::vector<PartitionRecord> copied = manifest_.partitions;
    for (size_t i = copied.size(); i < interrupted_.size(); ++i) copied.push_back(interrupted_[i]);
    return copied;
  }

  Status Checkpoint() {
    KVD_RETURN_IF_ERROR(pieces_.Flush());
    Manifest checkpoint = manifest_;
    checkpoint.partitions = CopiedSoFar();
    next_checkpoint_ = source_.Now() + kCheckpointEveryMillis;
    return folder_.WriteManifest(checkpoint_id_, checkpoint);
  }

  Folder& folder_;
  PieceWriter pieces_{folder_};
  Source& source_;
  const PieceSizes& sizes_;
  const ManifestId checkpoint_id_;
  Manifest manifest_;
  std::vector<PartitionRecord> latest_;
  std::vector<PartitionRecord> interrupted_;
  size_t resumed_ = 0;  // How many partitions the checkpoint of an earlier run has.
  UnixMillis next_checkpoint_ = 0;
  Created created_;
};

}  // namespace

StatusOr<Created> Create(Folder& folder, Source& source, const Manifest& head,
                         const PieceSizes& sizes) {
  return Creation(folder, source, head, sizes).Run();
}

}  // namespace kvd::backup

#include "client/backup/prune.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/backup/order.h"
#include "client/backup/verify.h"
#include "common/check.h"

namespace kvd::backup {
namespace {

// A checkpoint that is this much older than the latest backup is removed.
constexpr UnixMillis kCheckpointLifeMillis = UnixMillis{7} * 24 * 3600 * 1000;
// A piece is rewritten only if that drops this many unused bytes. Less would free no disk block.
constexpr uint64_t kMinDeadBytes = 4096;

// If file locks do not work, a prune may remove pieces that a concurrent backup needs. To detect
// this, a backup checks its pieces after writing its manifest, and a prune looks for new manifests
// each time it has removed this many pieces.
constexpr uint64_t kRemovalsPerLook = 16;

// Which values of a piece are still referenced by a key.
struct Liveness {
  uint32_t all_bytes = 0;
  uint64_t live_bytes = 0;
  std::vector<bool> slots{};

  [[nodiscard]] bool Has(size_t slot) const { return slot < slots.size() && slots[slot]; }
  [[nodiscard]] bool is_mostly_dead() const {
    return 2 * live_bytes < all_bytes && all_bytes - live_bytes >= kMinDeadBytes;
  }
};

void MarkLive(const KeyList& list, std::map<Digest, Liveness>& pieces) {
  for (const ListedKey& key : list.keys) {
    Liveness& piece = pieces[list.pieces[key.piece].digest];
    if (piece.Has(key.slot)) continue;
    if (key.slot >= piece.slots.size()) piece.slots.resize(key.slot + 1);
    piece.slots[key.slot] = true;
    piece.live_bytes += key.value_bytes;
    piece.all_bytes = list.pieces[key.piece].value_bytes;
  }
}

Status RefuseToPrune(const Status& damage, const std::string& manifests) {
  if (!IsDamage(damage)) return damage;
  return MakeStatus(damage.code(),
                    fmt::format("{}; nothing was removed. Replace it from a copy, or delete {}",
                                Message(damage), manifests));
}

// Decides which backups of one series to keep. Call Keeps() for each backup, newest first.
class SeriesRetention {
 public:
  SeriesRetention(const Retention& keep, Backup latest) : keep_(keep), latest_(std::move(latest)) {}

  bool Keeps(const Backup& backup) {
    if (backup.id.is_renamed()) return true;  // Renamed backups do not use up keep_.count.
    uint64_t& counted = MayBeLater(backup, latest_) ? maybe_later_ : earlier_;
    return ++counted <= keep_.count || backup.id.is_pinned || IsYoung(backup.manifest);
  }

 private:
  [[nodiscard]] bool IsYoung(const Manifest& manifest) const {
    const auto within = static_cast<UnixMillis>(keep_.within.count());
    return within > 0 &&
           manifest.started_at + within >= std::min(latest_.manifest.started_at, keep_.now);
  }

  const Retention keep_;
  const Backup latest_;
  uint64_t earlier_ = 0;
  uint64_t maybe_later_ = 0;
};

class Pruner {
 public:
  Pruner(Folder& folder, const Progress& progress) : folder_(folder), progress_(progress) {}

  StatusOr<Pruned> Run(const Retention& keep) {
    KVD_RETURN_IF_ERROR(ChooseBackups(keep));
    KVD_RETURN_IF_ERROR(VerifyKept());
    KVD_RETURN_IF_ERROR(ChooseCheckpoints());
    for (const ManifestId& id : obsolete_) KVD_RETURN_IF_ERROR(folder_.RemoveManifest(id));
    KVD_RETURN_IF_ERROR(RemoveUnusedPieces());  // Before Compact(), which needs free space.
    KVD_RETURN_IF_ERROR(Compact());
    if (result_.rewritten_pieces > 0) KVD_RETURN_IF_ERROR(RemoveUnusedPieces());
    result_.freed_bytes =
        std::max(folder_.removed_bytes(), folder_.written_bytes()) - folder_.written_bytes();
    return result_;
  }

 private:
  Status ChooseBackups(const Retention& keep) {
    std::map<Series, SeriesRetention> all;
    for (auto id = folder_.backups().rbegin(); id != folder_.backups().rend(); ++id) {
      auto manifest = folder_.ReadManifest(*id);
      if (!manifest.ok()) return RefuseToPrune(manifest.status(), "it");
      Backup backup{*id, *std::move(manifest)};
      if (all.try_emplace(backup.manifest.series, keep, backup).first->second.Keeps(backup)) {
        kept_.push_back(std::move(backup));
      } else {
        obsolete_.push_back(*id);
      }
      if (id->is_pinned) ++result_.pinned;
    }
    result_.kept = kept_.size();
    result_.removed = obsolete_.size();
    return OkStatus();
  }

  Status VerifyKept() {
    std::vector<ManifestId> ids;
    for (const Backup& backup : kept_) ids.push_back(backup.id);
    KVD_ASSIGN_OR_RETURN(const Verified verified, VerifyBackups(folder_, ids, progress_));
    keys_ = verified.keys;
    if (verified.faults.empty()) return OkStatus();
    const Fault& fault = verified.faults.begin()->second;
    return RefuseToPrune(fault.status,
                         fmt::format("the manifest of {}", fmt::join(fault.backups, ", ")));
  }

  Status ChooseCheckpoints() {
    const UnixMillis latest = kept_.front().manifest.started_at;
    const Progress go_on = [this](uint64_t, uint64_t, uint64_t) { return progress_(keys_, 0, 0); };
    for (const ManifestId& id : folder_.checkpoints()) {
      auto manifest = folder_.ReadManifest(id);
      if (!manifest.ok() && !IsDamage(manifest.status())) return manifest.status();
      KVD_ASSIGN_OR_RETURN(const Verified verified, VerifyBackups(folder_, {id}, go_on));
      if (manifest.ok() && verified.faults.empty() &&
          manifest->started_at + kCheckpointLifeMillis > latest) {
        kept_.push_back({id, *std::move(manifest)});
      } else {
        obsolete_.push_back(id);
      }
    }
    return OkStatus();
  }

  [[nodiscard]] size_t MostPartitions() const {
    size_t most = 0;
    for (const Backup& backup : kept_) most = std::max(most, backup.manifest.partitions.size());
    return most;
  }

  [[nodiscard]] std::set<Digest> KeyListsOf(size_t partition) const {
    std::set<Digest> lists;
    for (const Backup& backup : kept_) {
      if (partition >= backup.manifest.partitions.size()) continue;
      const std::vector<Digest>& own = backup.manifest.partitions[partition].key_lists;
      lists.insert(own.begin(), own.end());
    }
    return lists;
  }

  Status RemoveUnusedPieces() {
    std::set<Digest> used;
    for (size_t partition = 0; partition < MostPartitions(); ++partition) {
      for (const Digest& digest : KeyListsOf(partition)) {
        KVD_ASSIGN_OR_RETURN(const KeyList list, folder_.ReadKeyList(digest));
        used.insert(digest);
        for (const ValuePiece& piece : list.pieces) used.insert(piece.digest);
      }
    }
    KVD_ASSIGN_OR_RETURN(const std::vector<Digest> pieces, folder_.ListPieces());
    uint64_t removed = 0;
    for (const Digest& digest : pieces) {
      KVD_RETURN_IF_ERROR(progress_(keys_, 0, 0));
      if (used.contains(digest)) continue;
      if (removed++ % kRemovalsPerLook == 0) KVD_RETURN_IF_ERROR(folder_.CheckNoNewBackup());
      KVD_RETURN_IF_ERROR(folder_.RemovePiece(digest));
    }
    return OkStatus();
  }

  Status Compact() {
    std::map<Digest, Digest> new_lists;
    for (size_t partition = 0; partition < MostPartitions(); ++partition) {
      KVD_RETURN_IF_ERROR(progress_(keys_, 0, 0));
      Status rewritten = RewritePartition(KeyListsOf(partition), new_lists);
      if (rewritten.ok()) continue;
      RemoveUnusedPieces().IgnoreError();  // The disk may be full of the new pieces.
      return rewritten;
    }
    for (Backup& backup : kept_) KVD_RETURN_IF_ERROR(RewriteManifest(backup, new_lists));
    return OkStatus();
  }

  Status RewritePartition(const std::set<Digest>& lists, std::map<Digest, Digest>& new_lists) {
    KVD_ASSIGN_OR_RETURN(const auto new_pieces, RewriteValues(lists));
    if (new_pieces.empty()) return OkStatus();
    for (const Digest& digest : lists) {
      KVD_ASSIGN_OR_RETURN(KeyList list, folder_.ReadKeyList(digest));
      for (ValuePiece& piece : list.pieces) {
        if (new_pieces.contains(piece.digest)) piece = new_pieces.at(piece.digest);
      }
      const Piece rewritten = EncodeKeyList(list);
      KVD_RETURN_IF_ERROR(folder_.WritePiece(rewritten));
      new_lists[digest] = rewritten.digest;
    }
    return OkStatus();
  }

  // Rewrites the pieces in which most bytes belong to values that no key refers to any more. Those
  // values are replaced by empty strings, so that the other values keep their positions.
  StatusOr<std::map<Digest, ValuePiece>> RewriteValues(const std::set<Digest>& lists) {
    std::map<Digest, Liveness> pieces;
    for (const Digest& digest : lists) {
      KVD_ASSIGN_OR_RETURN(const KeyList list, folder_.ReadKeyList(digest));
      MarkLive(list, pieces);
    }
    std::map<Digest, ValuePiece> new_pieces;
    for (const auto& [digest, liveness] : pieces) {
      if (!liveness.is_mostly_dead()) continue;
      KVD_ASSIGN_OR_RETURN(const Piece old, folder_.ReadPiece(digest));
      auto values = DecodeValues(old);
      if (!values.ok()) return Annotate(values.status(), folder_.PathOf(digest));
      for (size_t slot = 0; slot < values->size(); ++slot) {
        if (!liveness.Has(slot)) (*values)[slot].clear();
      }
      const Piece rewritten = EncodeValues(*values);
      KVD_RETURN_IF_ERROR(folder_.WritePiece(rewritten));
      new_pieces[digest] = {rewritten.digest, static_cast<uint32_t>(liveness.live_bytes)};
      ++result_.rewritten_pieces;
    }
    return new_pieces;
  }

  Status RewriteManifest(Backup& backup, const std::map<Digest, Digest>& new_lists) {
    KVD_RETURN_IF_ERROR(progress_(keys_, 0, 0));
    const std::vector<PartitionRecord> before = backup.manifest.partitions;
    for (PartitionRecord& partition : backup.manifest.partitions) {
      for (Digest& digest : partition.key_lists) {
        if (new_lists.contains(digest)) digest = new_lists.at(digest);
      }
    }
    if (backup.manifest.partitions == before) return OkStatus();
    return folder_.WriteManifest(backup.id, backup.manifest);
  }

  Folder& folder_;
  const Progress& progress_;
  std::vector<Backup> kept_;  // The backups that stay, latest first, and then the checkpoints.
  std::vector<ManifestId> obsolete_;
  uint64_t keys_ = 0;
  Pruned result_;
};

}  // namespace

StatusOr<Pruned> Prune(Folder& folder, const Retention& keep, const Progress& progress) {
  KVD_CHECK_OP(>, keep.count, uint64_t{0});
  return Pruner(folder, progress).Run(keep);
}

}  // namespace kvd::backup

#include "client/backup/prune.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/backup/key_loss.h"
#include "client/backup/order.h"
#include "client/backup/verify.h"
#include "common/check.h"

namespace kvd::backup {
namespace {

// A checkpoint that is this much older than the latest backup is removed.
constexpr UnixMillis kCheckpointLifeMillis = 7 * kMillisPerDay;
// A clock that stays ahead of the cluster's is believed after this time.
constexpr UnixMillis kClockNoteLifeMillis = 7 * kMillisPerDay;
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

Status RefuseToPrune(const Status& error, std::string_view advice_on_damage = {}) {
  if (error.ok() || error.code() == StatusCode::kUnimplemented) return error;
  const bool has_advice = IsDamage(error) && !advice_on_damage.empty();
  return MakeStatus(error.code(),
                    fmt::format("{}; nothing was removed. {}", Message(error),
                                has_advice ? advice_on_damage : "Prune again when it can be read"));
}

// The time that has surely come. The latest backup's is in doubt if the cluster disagreed with it,
// or if it lies far beyond the rhythm of the backups before.
UnixMillis SureTimeOf(KeyHistory history, const ClockNote& note, UnixMillis now) {
  const UnixMillis latest = history.back().started_at;
  if (latest >= note.since && latest < note.since + kClockNoteLifeMillis) {
    now = std::min(now, latest - std::min(latest, note.ahead_by));
  }
  if (history.size() < 3) return now;
  const UnixMillis previous = history[history.size() - 2].started_at;
  const UnixMillis gap = previous - std::min(previous, history[history.size() - 3].started_at);
  return now > previous + std::max(4 * gap, 2 * kMillisPerDay) ? previous : now;
}

// Keeps the first backup that it is shown of each period, for a number of periods.
class PeriodRetention {
 public:
  PeriodRetention(std::chrono::milliseconds length, uint64_t periods)
      : length_ms_(static_cast<uint64_t>(length.count())), periods_(periods) {}

  bool Keeps(UnixMillis started_at) {
    constexpr UnixMillis kMondayToEpoch = UnixMillis{3} * 24 * 3600 * 1000;
    return seen_.size() < periods_ &&
           seen_.insert((started_at + kMondayToEpoch) / length_ms_).second;
  }

 private:
  uint64_t length_ms_;
  uint64_t periods_;
  std::set<uint64_t> seen_;
};

// Decides which backups of one series to keep. Call Keeps() for each backup, newest first.
class SeriesRetention {
 public:
  SeriesRetention(const Retention& keep, Backup latest, std::vector<KeyCount> history,
                  const ClockNote& note)
      : keep_(keep), latest_(std::move(latest)), history_(std::move(history)) {
    if (!history_.empty()) now_ = SureTimeOf(history_, note, now_);
    const auto& partitions = latest_.manifest.partitions;
    const bool is_frequent = !partitions.empty() && partitions.front().checked_at != 0;
    if (is_frequent) marks_ = HighWaterMarks(history_, now_);
    may_mean_more_ = std::ranges::any_of(history_, [this](const KeyCount& each) {
      return !each.id.is_pinned && each.started_at + 25 * kMillisPerHour < now_;
    });
  }

  bool Keeps(const Backup& backup) {
    if (backup.id.is_renamed()) return true;  // Renamed backups do not use up keep_.count.
    Tally& tally = MayBeLater(backup, latest_) ? maybe_later_ : earlier_;
    bool keeps = ++tally.backups <= keep_.count || backup.id.is_pinned ||
                 IsYoung(backup.manifest) || MayPrecedeALoss(backup.id);
    for (PeriodRetention& period : tally.periods) {
      if (period.Keeps(backup.manifest.started_at)) keeps = true;
    }
    return keeps;
  }

  // It takes two backups to end a pin, because one may have a wrong time.
  [[nodiscard]] bool HasPassed(UnixMillis end_of_pin) const {
    return history_.size() > 1 && end_of_pin < std::min(now_, history_.end()[-2].started_at);
  }

  [[nodiscard]] bool doubts_clock() const { return keep_.within.count() > 0 && now_ < told_; }

 private:
  // The backups of one history so far.
  struct Tally {
    explicit Tally(const Retention& keep)
        : periods{PeriodRetention(std::chrono::hours(1), keep.hourly),
                  PeriodRetention(std::chrono::days(1), keep.daily),
                  PeriodRetention(std::chrono::weeks(1), keep.weekly)} {}

    std::array<PeriodRetention, 3> periods;
    uint64_t backups = 0;
  };

  [[nodiscard]] bool IsYoung(const Manifest& manifest) const {
    // Daily runs are 23 to 25 hours apart.
    const bool is_old = may_mean_more_ && manifest.started_at + 23 * kMillisPerHour <= now_;
    const auto within = static_cast<UnixMillis>(
        (is_old ? std::max(keep_.within, keep_.perhaps_within) : keep_.within).count());
    return within > 0 && manifest.started_at + within >= now_;
  }

  // A slow deletion gets its pin only when half of the keys are gone. Until then its marks stay.
  [[nodiscard]] bool MayPrecedeALoss(const ManifestId& id) const {
    return std::ranges::any_of(marks_, [&](const KeyCount& mark) {
      const uint64_t left = history_.back().keys;
      return mark.id.name == id.name && mark.keys >= kKeysWorthAPin && left > mark.keys / 2 &&
             left < mark.keys - mark.keys / 32;
    });
  }

  const Retention keep_;
  const Backup latest_;
  const std::vector<KeyCount> history_;
  const UnixMillis told_ = std::min(latest_.manifest.started_at, keep_.now);
  UnixMillis now_ = told_;  // Ages count from here.
  std::vector<KeyCount> marks_;
  bool may_mean_more_ = false;  // Retention::perhaps_within applies.
  Tally earlier_{keep_};
  Tally maybe_later_{keep_};
};

class Pruner {
 public:
  Pruner(Folder& folder, const Progress& progress) : folder_(folder), progress_(progress) {}

  StatusOr<Pruned> Run(const Retention& keep, const std::function<bool(const Pruned&)>& approves) {
    KVD_RETURN_IF_ERROR(ChooseBackups(keep));
    KVD_RETURN_IF_ERROR(VerifyKept());
    KVD_RETURN_IF_ERROR(ChooseCheckpoints());
    if (approves && !approves(result_)) return result_;
    for (const ManifestId& id : unpinned_) KVD_RETURN_IF_ERROR(folder_.SetPinned(id, false));
    for (const ManifestId& id : obsolete_) KVD_RETURN_IF_ERROR(folder_.RemoveManifest(id));
    KVD_RETURN_IF_ERROR(RemoveUnusedPieces());  // Before Compact(), which needs free space.
    folder_.ForgetDamage([](const Digest&) { return true; });  // What is left has been verified.
    KVD_RETURN_IF_ERROR(Compact());
    if (result_.rewritten_pieces > 0) KVD_RETURN_IF_ERROR(RemoveUnusedPieces());
    result_.freed_bytes =
        std::max(folder_.removed_bytes(), folder_.written_bytes()) - folder_.written_bytes();
    return result_;
  }

 private:
  [[nodiscard]] StatusOr<std::map<Series, std::vector<KeyCount>>> ReadHistories() const {
    std::map<Series, std::vector<KeyCount>> all;
    for (const ManifestId& id : folder_.backups()) {
      const auto found = folder_.ReadManifest(id);
      if (!found.ok()) return RefuseToPrune(found.status(), "Replace it from a copy, or delete it");
      if (!id.is_renamed()) all[found->series].push_back({id, found->keys(), found->started_at});
    }
    return all;
  }

  Status ChooseBackups(const Retention& keep) {
    KVD_ASSIGN_OR_RETURN(auto histories, ReadHistories());
    KVD_RETURN_IF_ERROR(RefuseToPrune(folder_.doubt()));
    KVD_ASSIGN_OR_RETURN(const ClockNote note, folder_.ReadClockNote());
    std::map<Series, SeriesRetention> all;
    for (auto id = folder_.backups().rbegin(); id != folder_.backups().rend(); ++id) {
      auto manifest = folder_.ReadManifest(*id);
      if (!manifest.ok()) return RefuseToPrune(manifest.status());
      Backup backup{*id, *std::move(manifest)};
      const Series& of = backup.manifest.series;
      SeriesRetention& series =
          all.try_emplace(of, keep, backup, histories[of], note).first->second;
      result_.doubts_clock = result_.doubts_clock || series.doubts_clock();
      if (const auto end = folder_.EndOfPin(*id); end && series.HasPassed(*end)) {
        backup.id.is_pinned = false;
        unpinned_.push_back(*id);
      }
      if (backup.id.is_pinned) ++result_.pinned;
      if (series.Keeps(backup)) {
        kept_.push_back(std::move(backup));
      } else {
        obsolete_.push_back(*id);
        result_.removed_names.push_back(id->name);
      }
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
    std::set<std::string> names;
    for (const auto& [path, fault] : verified.faults) {
      if (!IsDamage(fault.status)) return RefuseToPrune(fault.status);
      names.insert(fault.backups.begin(), fault.backups.end());
    }
    return RefuseToPrune(
        verified.faults.begin()->second.status,
        fmt::format("Run kvctl backup create, which may heal it, and prune again. If it stays, "
                    "replace it from a copy. Or, if you need none of their other keys, delete the "
                    "manifest of {}",
                    fmt::join(names, ", ")));
  }

  Status ChooseCheckpoints() {
    const UnixMillis latest = kept_.front().manifest.started_at;
    const Progress go_on = [this](uint64_t, uint64_t, uint64_t) { return progress_(keys_, 0, 0); };
    for (const ManifestId& id : folder_.checkpoints()) {
      auto manifest = folder_.ReadManifest(id);
      if (!manifest.ok() && !IsDamage(manifest.status())) return manifest.status();
      KVD_ASSIGN_OR_RETURN(const Verified verified, VerifyBackups(folder_, {id}, go_on));
      for (const auto& [path, fault] : verified.faults) {
        if (!IsDamage(fault.status)) return RefuseToPrune(fault.status);
      }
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
        used.insert(list.bases.begin(), list.bases.end());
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
    // A rewritten base may have lost values, so it must not replace a list in another partition.
    std::map<Digest, Digest> with_bases;
    for (const Digest& list : lists) {
      KVD_RETURN_IF_ERROR(RewriteList(list, new_pieces, with_bases));
      new_lists[list] = with_bases.at(list);
    }
    return OkStatus();
  }

  // A difference stays one, on its rewritten base.
  Status RewriteList(const Digest& digest, const std::map<Digest, ValuePiece>& new_pieces,
                     std::map<Digest, Digest>& new_lists) {
    if (new_lists.contains(digest)) return OkStatus();
    KVD_ASSIGN_OR_RETURN(StoredKeyList stored, folder_.ReadStoredKeyList(digest));
    if (stored.generation != 0) {
      KVD_RETURN_IF_ERROR(RewriteList(stored.base, new_pieces, new_lists));
      stored.base = new_lists.at(stored.base);
    }
    for (ValuePiece& piece : stored.added.pieces) {
      if (new_pieces.contains(piece.digest)) piece = new_pieces.at(piece.digest);
    }
    const Piece rewritten = EncodeStoredKeyList(stored);
    new_lists[digest] = rewritten.digest;
    return folder_.WritePiece(rewritten);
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
      KVD_ASSIGN_OR_RETURN(std::vector<std::string> values, folder_.ReadValues(digest));
      for (size_t slot = 0; slot < values.size(); ++slot) {
        if (!liveness.Has(slot)) values[slot].clear();
      }
      const Piece rewritten = EncodeValues(values);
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
  std::vector<ManifestId> unpinned_;  // Their pins have ended.
  uint64_t keys_ = 0;
  Pruned result_;
};

}  // namespace

StatusOr<Pruned> Prune(Folder& folder, const Retention& keep, const Progress& progress,
                       const std::function<bool(const Pruned&)>& approves) {
  KVD_CHECK_OP(>, keep.count, uint64_t{0});
  return Pruner(folder, progress).Run(keep, approves);
}

}  // namespace kvd::backup

#include "client/backup/read.h"

#include <algorithm>
#include <map>
#include <set>

#include "client/backup/restore_scope.h"
#include "common/hash.h"

namespace kvd::backup {
namespace {

std::set<uint32_t> PiecesWithPrefix(const KeyList& list, std::string_view prefix) {
  std::set<uint32_t> pieces;
  for (const ListedKey& key : list.keys) {
    if (key.key.starts_with(prefix)) pieces.insert(key.piece);
  }
  return pieces;
}

constexpr size_t kNamedLostKeys = 10;

// For each key whose own entry is yet to come, how many of its parts are sound.
using SoundParts = std::map<std::string, uint64_t>;

void AddLostKey(const std::string& key, bool has_parts, Losses& losses) {
  if (++losses.keys <= kNamedLostKeys) losses.examples.push_back(key);
  if (has_parts) losses.torn_keys.insert(key);
}

void FindLossesInList(const Folder& folder, const Digest& digest, const KeyList& list,
                      const RestoreScope& scope, SoundParts& parts, Losses& losses) {
  for (const uint32_t number : PiecesWithPrefix(list, scope.prefix)) {
    std::vector<std::string> values;
    const Status read = ReadRecords(folder, list, number, values).status();
    if (read.ok()) continue;
    losses.pieces.emplace(digest, number);
    losses.errors.insert(Message(read));
  }
  for (const ListedKey& key : list.keys) {
    if (!scope.Has(key.key)) continue;
    const bool is_sound = !losses.pieces.contains({digest, key.piece});
    if (key.part) {
      parts[key.key] += is_sound ? 1 : 0;
      continue;
    }
    const auto counted = parts.extract(key.key);
    const bool has_all_parts = key.parts == (counted ? counted.mapped() : 0);
    if (!is_sound || !has_all_parts) AddLostKey(key.key, key.parts > 0, losses);
  }
}

Status VisitKeyList(const Folder& folder, const KeyList& list, const std::set<uint32_t>& needed,
                    const Losses& left_out, const Position& position, const Visitor& visit) {
  if (needed.empty()) return visit(position, {});
  for (const uint32_t number : needed) {
    std::vector<std::string> values;
    KVD_ASSIGN_OR_RETURN(auto records, ReadRecords(folder, list, number, values));
    std::erase_if(records, [&](const Record& one) { return left_out.torn_keys.contains(one.key); });
    KVD_RETURN_IF_ERROR(visit(position, records));
  }
  return OkStatus();
}

}  // namespace

Status PartitionCheck::Add(const KeyList& list) {
  for (const ListedKey& key : list.keys) {
    KVD_RETURN_IF_ERROR(CheckPlace(key));
    if (!key.key.starts_with(series_.prefix)) return Damaged("a key outside the prefix");
    if (key.version > record_.index) return Damaged("a version above the partition's index");
    last_key_ = key.key;
    last_part_ = key.part;
    open_parts_ = key.part ? open_parts_ + 1 : 0;
    counted_.Count(key);
  }
  return OkStatus();
}

Status PartitionCheck::CheckPlace(const ListedKey& key) const {
  if (last_part_ ? key.key != last_key_ : key.key <= last_key_) return Damaged("keys out of order");
  if (key.part) return key.part > last_part_ ? OkStatus() : Damaged("parts out of order");
  return key.parts == open_parts_ ? OkStatus() : Damaged("a wrong number of parts");
}

Status PartitionCheck::Finish() const {
  const bool is_complete = open_parts_ == 0 && counted_.keys == record_.keys &&
                           counted_.parts == record_.parts && counted_.bytes == record_.bytes;
  return is_complete ? OkStatus() : Damaged("wrong counts");
}

StatusOr<std::vector<Record>> RecordsOf(const KeyList& list, uint32_t number, const Piece& piece,
                                        std::vector<std::string>& values) {
  KVD_ASSIGN_OR_RETURN(values, DecodeValues(piece));
  std::vector<Record> records;
  for (const ListedKey& key : list.keys) {
    if (key.piece != number) continue;
    if (key.slot >= values.size()) return Damaged("a value is missing");
    const std::string& value = values[key.slot];
    if (value.size() != key.value_bytes || Hash64(value) != key.value_hash) {
      return Damaged("a value differs from its key list");
    }
    records.push_back({key.key, value, key.expires_at, key.part, key.parts});
  }
  return records;
}

StatusOr<std::vector<Record>> ReadRecords(const Folder& folder, const KeyList& list,
                                          uint32_t number, std::vector<std::string>& values) {
  KVD_ASSIGN_OR_RETURN(const Piece piece, folder.ReadPiece(list.pieces[number].digest));
  auto records = RecordsOf(list, number, piece, values);
  if (!records.ok()) return folder.Blame(piece.digest, records.status());
  return records;
}

StatusOr<Losses> FindLosses(const Folder& folder, const Manifest& manifest,
                            const RestoreScope& scope, const Visitor& progress) {
  Losses losses;
  SoundParts parts;
  for (uint32_t partition = 0; partition < manifest.partitions.size(); ++partition) {
    const PartitionRecord& record = manifest.partitions[partition];
    for (const Digest& digest : record.key_lists) {
      KVD_RETURN_IF_ERROR(progress({partition, manifest.partition_count, record.index}, {}));
      if (const auto list = folder.ReadKeyList(digest); list.ok()) {
        FindLossesInList(folder, digest, *list, scope, parts, losses);
      } else {
        losses.key_lists.insert(digest);
        losses.errors.insert(Message(list.status()));
      }
    }
  }
  for (const auto& [key, count] : parts) AddLostKey(key, /*has_parts=*/true, losses);
  return losses;
}

Status ReadBackup(const Folder& folder, const Backup& backup, std::string_view prefix,
                  const Visitor& visit, const Losses& left_out) {
  const Manifest& manifest = backup.manifest;
  for (uint32_t partition = 0; partition < manifest.partitions.size(); ++partition) {
    const PartitionRecord& record = manifest.partitions[partition];
    const Position position{partition, manifest.partition_count, record.index};
    PartitionCheck check(manifest.series, record);
    bool has_gap = false;  // Behind a gap, a sound list may seem to lack parts.
    for (const Digest& digest : record.key_lists) {
      has_gap = has_gap || left_out.key_lists.contains(digest);
      if (left_out.key_lists.contains(digest)) continue;
      KVD_ASSIGN_OR_RETURN(const KeyList list, folder.ReadKeyList(digest));
      if (!has_gap) KVD_RETURN_IF_ERROR(Annotate(check.Add(list), folder.PathOf(digest)));
      std::set<uint32_t> needed = PiecesWithPrefix(list, prefix);
      std::erase_if(needed, [&](uint32_t at) { return left_out.pieces.contains({digest, at}); });
      KVD_RETURN_IF_ERROR(VisitKeyList(folder, list, needed, left_out, position, visit));
    }
    if (!has_gap) KVD_RETURN_IF_ERROR(Annotate(check.Finish(), folder.PathOf(backup.id)));
  }
  return OkStatus();
}

std::optional<std::string> KeySearch::FindKey(const Manifest& manifest) {
  for (const PartitionRecord& partition : manifest.partitions) {
    for (const Digest& digest : partition.key_lists) {
      if (!goes_on_()) return std::nullopt;
      if (searched_.contains(digest)) continue;
      if (const auto list = folder_.ReadKeyList(digest); list.ok()) {
        const auto found = std::ranges::find_if(list->keys, is_wanted_);
        if (found != list->keys.end()) return found->key;
      }
      searched_.insert(digest);
    }
  }
  return std::nullopt;
}

std::optional<uint64_t> KeySearch::CountKeys(const Manifest& manifest) const {
  uint64_t count = 0;
  for (const PartitionRecord& partition : manifest.partitions) {
    for (const Digest& digest : partition.key_lists) {
      const auto list = folder_.ReadKeyList(digest);
      if (!list.ok() || !goes_on_()) return std::nullopt;
      for (const ListedKey& key : list->keys) count += !key.part && is_wanted_(key) ? 1 : 0;
    }
  }
  return count;
}

std::optional<std::string> KeySearch::FindOlderBackup(const Backup& backup) {
  const std::vector<ManifestId>& ids = folder_.backups();
  auto at = std::ranges::find(ids, backup.id.name, &ManifestId::name);
  while (at != ids.begin() && goes_on_()) {
    const auto older = folder_.ReadManifest(*--at);
    if (!older.ok() || older->series.cluster_id != backup.manifest.series.cluster_id) continue;
    if (FindKey(*older)) return at->name;
  }
  return std::nullopt;
}

}  // namespace kvd::backup

#include "client/backup/read.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/hash.h"

namespace kvd::backup {
namespace {

Status VisitKeyList(const Folder& folder, const KeyList& list, std::string_view prefix,
                    const Position& position, const Visitor& visit) {
  std::set<uint32_t> needed;
  for (const ListedKey& key : list.keys) {
    if (key.key.starts_with(prefix)) needed.insert(key.piece);
  }
  if (needed.empty()) return visit(position, {});
  for (const uint32_t number : needed) {
    std::vector<std::string> values;
    KVD_ASSIGN_OR_RETURN(const auto records, ReadRecords(folder, list, number, values));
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
  if (!records.ok()) return Annotate(records.status(), folder.PathOf(piece.digest));
  return records;
}

Status ReadBackup(const Folder& folder, const Backup& backup, std::string_view prefix,
                  const Visitor& visit) {
  const Manifest& manifest = backup.manifest;
  for (uint32_t partition = 0; partition < manifest.partitions.size(); ++partition) {
    const PartitionRecord& record = manifest.partitions[partition];
    const Position position{partition, manifest.partition_count, record.index};
    PartitionCheck check(manifest.series, record);
    for (const Digest& digest : record.key_lists) {
      KVD_ASSIGN_OR_RETURN(const KeyList list, folder.ReadKeyList(digest));
      KVD_RETURN_IF_ERROR(Annotate(check.Add(list), folder.PathOf(digest)));
      KVD_RETURN_IF_ERROR(VisitKeyList(folder, list, prefix, position, visit));
    }
    KVD_RETURN_IF_ERROR(Annotate(check.Finish(), folder.PathOf(backup.id)));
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

#include "client/backup/copy.h"

#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "common/hash.h"

namespace kvd::backup {
namespace {

Status BaseMismatch() {
  return MakeStatus(StatusCode::kDataLoss, "the cluster has given a version twice");
}

// The order of key lists.
auto PlaceOf(const ListedKey& key) {
  return std::tuple(std::string_view(key.key), !key.part, key.part.value_or(0));
}

// Reads the earlier copy of a partition (Base), forwards only.
class BaseCursor {
 public:
  explicit BaseCursor(const Base& base) : base_(base) {}

  // Moves to the first entry that is not before `wanted`. Returns false if there is none.
  StatusOr<bool> Seek(const ListedKey& wanted) {
    while (true) {
      while (at_ < list_.keys.size() && PlaceOf(key()) < PlaceOf(wanted)) ++at_;
      if (at_ < list_.keys.size()) return true;
      if (next_list_ == base_.partition.key_lists.size()) return false;
      KVD_ASSIGN_OR_RETURN(list_, base_.read_key_list(base_.partition.key_lists[next_list_++]));
      at_ = 0;
    }
  }

  // Like Seek(), but returns whether the earlier copy has `wanted` with the same value.
  StatusOr<bool> Find(const ListedKey& wanted) {
    KVD_ASSIGN_OR_RETURN(const bool has_more, Seek(wanted));
    return has_more && PlaceOf(key()) == PlaceOf(wanted) && key().parts == wanted.parts &&
           key().value_bytes == wanted.value_bytes && key().value_hash == wanted.value_hash;
  }

  void Skip() { ++at_; }

  // REQUIRES: the last call was a Seek() or Find() that returned true.
  [[nodiscard]] const ListedKey& key() const { return list_.keys[at_]; }
  [[nodiscard]] const ValuePiece& piece() const { return list_.pieces[key().piece]; }

 private:
  const Base& base_;
  size_t next_list_ = 0;
  KeyList list_;
  size_t at_ = 0;
};

class PartitionWriter {
 public:
  PartitionWriter(Source& source, const Base& base, const PieceSizes& sizes, const PieceSink& sink)
      : source_(source), cursor_(base), sizes_(sizes), sink_(sink) {}

  Status Add(client::PartitionEntry entry) {
    const uint64_t parts_before = record_.parts;
    if (entry.has_parts) KVD_RETURN_IF_ERROR(entry.value ? CopyParts(entry) : ReuseParts(entry));
    ListedKey key{.key = std::move(entry.key),
                  .version = entry.version,
                  .expires_at = entry.expires_at,
                  .value_hash = entry.value_hash,
                  .value_bytes = static_cast<uint32_t>(entry.value_bytes),
                  .parts = record_.parts - parts_before};
    if (entry.value) return Store(std::move(key), *std::move(entry.value));
    KVD_ASSIGN_OR_RETURN(const bool is_stored, cursor_.Find(key));
    return is_stored ? Reuse(std::move(key)) : BaseMismatch();
  }

  StatusOr<PartitionRecord> Finish(Index index) {
    KVD_RETURN_IF_ERROR(FlushKeyList());
    record_.index = index;
    return record_;
  }

 private:
  [[nodiscard]] uint32_t next_piece() const { return static_cast<uint32_t>(list_.pieces.size()); }

  // Reads all parts, and stores those that have changed. A difference since the base's version
  // would tear the key unnoticed if the cluster has given that version twice.
  Status CopyParts(const client::PartitionEntry& entry) {
    return source_.ReadParts(entry, [&](PartNumber number, std::string value) -> Status {
      ListedKey part{.key = entry.key,
                     .expires_at = entry.expires_at,
                     .value_hash = Hash64(value),
                     .value_bytes = static_cast<uint32_t>(value.size()),
                     .part = number};
      KVD_ASSIGN_OR_RETURN(const bool is_stored, cursor_.Find(part));
      if (is_stored) return Reuse(std::move(part));
      return Store(std::move(part), std::move(value));
    });
  }

  // Lists the base's parts of a key that has not changed.
  Status ReuseParts(const client::PartitionEntry& entry) {
    for (const ListedKey first{.key = entry.key, .part = 0};; cursor_.Skip()) {
      KVD_ASSIGN_OR_RETURN(const bool has_more, cursor_.Seek(first));
      if (!has_more) return BaseMismatch();
      const ListedKey& found = cursor_.key();
      if (found.key != entry.key || found.expires_at != entry.expires_at) return BaseMismatch();
      if (!found.part) {
        return found.parts > 0 && found.version == entry.version ? OkStatus() : BaseMismatch();
      }
      KVD_RETURN_IF_ERROR(Reuse(found));
    }
  }

  Status Store(ListedKey key, std::string value) {
    if (values_.empty()) {
      open_piece_ = next_piece();
      list_.pieces.emplace_back();
    }
    key.piece = open_piece_;
    key.slot = static_cast<uint32_t>(values_.size());
    values_.push_back(std::move(value));
    list_.pieces[open_piece_].value_bytes += key.value_bytes;
    if (list_.pieces[open_piece_].value_bytes >= sizes_.values) KVD_RETURN_IF_ERROR(FlushValues());
    return List(std::move(key));
  }

  // Lists `key` with the value at the cursor.
  Status Reuse(ListedKey key) {
    const auto [place, is_new] = reused_.try_emplace(cursor_.piece().digest, next_piece());
    if (is_new) list_.pieces.push_back(cursor_.piece());
    key.piece = place->second;
    key.slot = cursor_.key().slot;
    return List(std::move(key));
  }

  Status List(ListedKey key) {
    record_.Count(key);
    list_bytes_ += key.key.size() + kListedKeyBytes;
    listed_value_bytes_ += key.value_bytes;
    list_.keys.push_back(std::move(key));
    const bool is_full =
        list_bytes_ >= sizes_.key_list || listed_value_bytes_ >= sizes_.values_of_key_list;
    return is_full ? FlushKeyList() : OkStatus();
  }

  Status FlushValues() {
    if (values_.empty()) return OkStatus();
    const Piece piece = EncodeValues(std::exchange(values_, {}));
    list_.pieces[open_piece_].digest = piece.digest;
    return sink_(piece);
  }

  Status FlushKeyList() {
    if (list_.keys.empty()) return OkStatus();
    KVD_RETURN_IF_ERROR(FlushValues());
    const Piece piece = EncodeKeyList(std::exchange(list_, {}));
    record_.key_lists.push_back(piece.digest);
    reused_.clear();
    list_bytes_ = 0;
    listed_value_bytes_ = 0;
    return sink_(piece);
  }

  Source& source_;
  BaseCursor cursor_;
  const PieceSizes& sizes_;
  const PieceSink& sink_;
  PartitionRecord record_;
  KeyList list_;
  uint64_t list_bytes_ = 0;
  uint64_t listed_value_bytes_ = 0;
  std::map<Digest, uint32_t> reused_;  // Maps each reused piece to its index in list_.pieces.
  std::vector<std::string> values_;    // The values of list_.pieces[open_piece_].
  uint32_t open_piece_ = 0;
};

}  // namespace

StatusOr<PartitionRecord> CopyPartition(Source& source, uint32_t partition, const Base& base,
                                        const PieceSizes& sizes, const PieceSink& sink) {
  source.Begin(partition, base.partition.index);
  PartitionWriter writer(source, base, sizes, sink);
  Index index = 0;
  while (true) {
    KVD_ASSIGN_OR_RETURN(auto page, source.NextPage());
    if (!page) return writer.Finish(index);
    index = page->index;
    for (auto& entry : page->entries) KVD_RETURN_IF_ERROR(writer.Add(std::move(entry)));
  }
}

}  // namespace kvd::backup

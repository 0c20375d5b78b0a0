#include "client/backup/copy.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace kvd::backup {
namespace {

// Looks up keys in the earlier copy of a partition (Base). Lookups must be in ascending key order.
class BaseCursor {
 public:
  explicit BaseCursor(const Base& base) : base_(base) {}

  // Moves to the key `wanted`. Fails unless the earlier copy has that key with the same value.
  Status Seek(const ListedKey& wanted) {
    while (list_.keys.empty() || list_.keys.back().key < wanted.key) {
      if (next_list_ == base_.partition.key_lists.size()) return Mismatch();
      KVD_ASSIGN_OR_RETURN(list_, base_.read_key_list(base_.partition.key_lists[next_list_++]));
      at_ = 0;
    }
    while (key().key < wanted.key) ++at_;
    const bool is_same = key().key == wanted.key && key().value_bytes == wanted.value_bytes &&
                         key().value_hash == wanted.value_hash;
    return is_same ? OkStatus() : Mismatch();
  }

  [[nodiscard]] const ListedKey& key() const { return list_.keys[at_]; }
  [[nodiscard]] const ValuePiece& piece() const { return list_.pieces[key().piece]; }

 private:
  static Status Mismatch() {
    return MakeStatus(StatusCode::kDataLoss, "the cluster has given a version twice");
  }

  const Base& base_;
  size_t next_list_ = 0;
  KeyList list_;
  size_t at_ = 0;
};

class PartitionWriter {
 public:
  PartitionWriter(const Base& base, const PieceSizes& sizes, const PieceSink& sink)
      : cursor_(base), sizes_(sizes), sink_(sink) {}

  Status Add(client::PartitionEntry entry) {
    ListedKey key{.key = std::move(entry.key),
                  .version = entry.version,
                  .expires_at = entry.expires_at,
                  .value_hash = entry.value_hash,
                  .value_bytes = static_cast<uint32_t>(entry.value_bytes)};
    KVD_RETURN_IF_ERROR(entry.value ? StoreValue(*std::move(entry.value), key) : ReuseValue(key));
    ++record_.keys;
    record_.bytes += key.key.size() + key.value_bytes;
    list_bytes_ += key.key.size() + kListedKeyBytes;
    listed_value_bytes_ += key.value_bytes;
    list_.keys.push_back(std::move(key));
    const bool is_full =
        list_bytes_ >= sizes_.key_list || listed_value_bytes_ >= sizes_.values_of_key_list;
    return is_full ? FlushKeyList() : OkStatus();
  }

  StatusOr<PartitionRecord> Finish(Index index) {
    KVD_RETURN_IF_ERROR(FlushKeyList());
    record_.index = index;
    return record_;
  }

 private:
  [[nodiscard]] uint32_t next_piece() const { return static_cast<uint32_t>(list_.pieces.size()); }

  Status StoreValue(std::string value, ListedKey& key) {
    if (values_.empty()) {
      open_piece_ = next_piece();
      list_.pieces.emplace_back();
    }
    key.piece = open_piece_;
    key.slot = static_cast<uint32_t>(values_.size());
    values_.push_back(std::move(value));
    list_.pieces[open_piece_].value_bytes += key.value_bytes;
    return list_.pieces[open_piece_].value_bytes >= sizes_.values ? FlushValues() : OkStatus();
  }

  Status ReuseValue(ListedKey& key) {
    KVD_RETURN_IF_ERROR(cursor_.Seek(key));
    const auto [place, is_new] = reused_.try_emplace(cursor_.piece().digest, next_piece());
    if (is_new) list_.pieces.push_back(cursor_.piece());
    key.piece = place->second;
    key.slot = cursor_.key().slot;
    return OkStatus();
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
  PartitionWriter writer(base, sizes, sink);
  Index index = 0;
  while (true) {
    KVD_ASSIGN_OR_RETURN(auto page, source.NextPage());
    if (!page) return writer.Finish(index);
    index = page->index;
    for (auto& entry : page->entries) KVD_RETURN_IF_ERROR(writer.Add(std::move(entry)));
  }
}

}  // namespace kvd::backup

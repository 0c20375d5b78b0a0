#include "client/backup/copy.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/hash.h"

namespace kvd::backup {
namespace {

Status BaseMismatch() {
  return MakeStatus(StatusCode::kDataLoss, "the cluster has given a version twice");
}

// How full a key list is.
struct ListFill {
  uint64_t list_bytes = 0;
  uint64_t value_bytes = 0;

  void Add(const ListedKey& key) {
    list_bytes += key.key.size() + kListedKeyBytes;
    value_bytes += key.value_bytes;
  }

  [[nodiscard]] bool Reaches(uint64_t percent, const PieceSizes& sizes) const {
    return 100 * list_bytes >= percent * sizes.key_list ||
           100 * value_bytes >= percent * sizes.values_of_key_list;
  }
};

class PartitionWriter {
 public:
  PartitionWriter(Source& source, const Base& base, const PieceSizes& sizes, const PieceSink& sink)
      : source_(source), base_(base), cursor_(base, sizes.values), sizes_(sizes), sink_(sink) {}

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

  // Ends key lists where those of the base end, so that an inserted key changes only one. A list
  // may therefore outgrow its size. One that has grown or shrunk much is split, or joins the next.
  Status AlignWithBase(const ListedKey& next) {
    if (!base_.is_frequent) return OkStatus();
    KVD_RETURN_IF_ERROR(cursor_.Seek(next).status());
    if (cursor_.current() == earlier_) return OkStatus();
    if (fill_.Reaches(25, sizes_)) KVD_RETURN_IF_ERROR(FlushKeyList());
    earlier_ = cursor_.current();
    ListFill before;
    for (const ListedKey& key : earlier_->list.keys) before.Add(key);
    full_percent_ = before.Reaches(150, sizes_) ? 100 : 200;
    return OkStatus();
  }

  Status Store(ListedKey key, std::string value) {
    KVD_RETURN_IF_ERROR(AlignWithBase(key));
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
    if (const std::string* value = cursor_.value_to_merge()) return Store(std::move(key), *value);
    KVD_RETURN_IF_ERROR(AlignWithBase(key));
    const auto [place, is_new] = reused_.try_emplace(cursor_.piece().digest, next_piece());
    if (is_new) list_.pieces.push_back(cursor_.piece());
    key.piece = place->second;
    key.slot = cursor_.key().slot;
    return List(std::move(key));
  }

  Status List(ListedKey key) {
    record_.Count(key);
    fill_.Add(key);
    list_.keys.push_back(std::move(key));
    return fill_.Reaches(full_percent_, sizes_) ? FlushKeyList() : OkStatus();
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
    KVD_ASSIGN_OR_RETURN(const std::optional<Piece> piece, Encode(std::exchange(list_, {})));
    record_.key_lists.push_back(piece ? piece->digest : earlier_->digest);
    reused_.clear();
    fill_ = {};
    return piece ? sink_(*piece) : OkStatus();
  }

  // Returns nullopt if `list` equals `earlier_`.
  [[nodiscard]] StatusOr<std::optional<Piece>> Encode(const KeyList& list) const {
    if (earlier_->list.keys.empty()) return std::optional(EncodeKeyList(list));
    return EncodeSuccessor(list, *earlier_, base_.read_key_list);
  }

  Source& source_;
  const Base& base_;
  BaseCursor cursor_;
  const PieceSizes& sizes_;
  const PieceSink& sink_;
  PartitionRecord record_;
  KeyList list_;
  std::shared_ptr<const NamedKeyList> earlier_ = cursor_.current();  // What `list_` replaces.
  ListFill fill_;
  uint64_t full_percent_ = 100;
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

#include "client/backup/base_cursor.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace kvd::backup {
namespace {

// Each backup that changes a key list adds a piece to it. At this many, the smaller half is merged.
constexpr size_t kPiecesBeforeMerge = 32;

}  // namespace

StatusOr<bool> BaseCursor::Seek(const ListedKey& wanted) {
  while (true) {
    const size_t size = current_->list.keys.size();
    while (at_ < size && key().place() < wanted.place()) ++at_;
    if (at_ < size) return true;
    if (next_list_ == base_.partition.key_lists.size()) return false;
    KVD_RETURN_IF_ERROR(ReadNextList());
  }
}

StatusOr<bool> BaseCursor::Find(const ListedKey& wanted) {
  KVD_ASSIGN_OR_RETURN(const bool has_more, Seek(wanted));
  return has_more && key().place() == wanted.place() && key().parts == wanted.parts &&
         key().value_bytes == wanted.value_bytes && key().value_hash == wanted.value_hash;
}

const std::string* BaseCursor::value_to_merge() const {
  const auto values = to_merge_.find(key().piece);
  if (values == to_merge_.end() || key().slot >= values->second.size()) return nullptr;
  return &values->second[key().slot];
}

Status BaseCursor::ReadNextList() {
  const Digest& digest = base_.partition.key_lists[next_list_++];
  KVD_ASSIGN_OR_RETURN(KeyList list, base_.read_key_list(digest));
  current_ = std::make_shared<NamedKeyList>(NamedKeyList{digest, std::move(list)});
  at_ = 0;
  return base_.is_frequent ? ReadPiecesToMerge() : OkStatus();
}

Status BaseCursor::ReadPiecesToMerge() {
  to_merge_.clear();
  const std::vector<ValuePiece>& pieces = current_->list.pieces;
  if (pieces.size() < kPiecesBeforeMerge) return OkStatus();
  std::vector<uint32_t> smallest(pieces.size());
  std::iota(smallest.begin(), smallest.end(), 0U);
  std::ranges::stable_sort(smallest, {},
                           [&](uint32_t number) { return pieces[number].value_bytes; });
  smallest.resize(pieces.size() / 2);
  uint64_t bytes = 0;
  for (const uint32_t number : smallest) {
    bytes += pieces[number].value_bytes;
    if (bytes > max_merged_bytes_) break;
    KVD_ASSIGN_OR_RETURN(to_merge_[number], base_.read_values(pieces[number].digest));
  }
  if (to_merge_.size() == 1) to_merge_.clear();
  return OkStatus();
}

}  // namespace kvd::backup

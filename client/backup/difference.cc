#include "client/backup/difference.h"

#include <bit>
#include <map>
#include <utility>

namespace kvd::backup {
namespace {

// A difference is stored only if the list has so many entries for each added or removed one.
constexpr size_t kEntriesPerChange = 2;

// Makes a key list from entries of others.
class KeyListBuilder {
 public:
  void Add(ListedKey key, const KeyList& from) {
    const ValuePiece& piece = from.pieces[key.piece];
    const auto [place, is_new] =
        places_.try_emplace(piece.digest, static_cast<uint32_t>(list_.pieces.size()));
    if (is_new) list_.pieces.push_back(piece);
    key.piece = place->second;
    list_.keys.push_back(std::move(key));
  }

  KeyList Build() && { return std::move(list_); }

 private:
  KeyList list_;
  std::map<Digest, uint32_t> places_;
};

bool IsSameEntry(const ListedKey& a, const KeyList& of_a, const ListedKey& b, const KeyList& of_b) {
  return a.place() == b.place() && a.version == b.version && a.expires_at == b.expires_at &&
         a.value_hash == b.value_hash && a.value_bytes == b.value_bytes && a.parts == b.parts &&
         a.slot == b.slot && of_a.pieces[a.piece].digest == of_b.pieces[b.piece].digest;
}

StoredKeyList DifferenceBetween(const KeyList& base, const KeyList& list) {
  StoredKeyList difference;
  KeyListBuilder added;
  uint32_t at = 0;
  for (const ListedKey& key : list.keys) {
    while (at < base.keys.size() && base.keys[at].place() < key.place()) {
      difference.removed.push_back(at++);
    }
    if (at < base.keys.size() && IsSameEntry(base.keys[at], base, key, list)) {
      ++at;
    } else {
      added.Add(key, list);
    }
  }
  while (at < base.keys.size()) difference.removed.push_back(at++);
  difference.added = std::move(added).Build();
  return difference;
}

size_t ChangesIn(const StoredKeyList& difference) {
  return difference.added.keys.size() + difference.removed.size();
}

}  // namespace

StatusOr<std::optional<Piece>> EncodeSuccessor(const KeyList& list, const NamedKeyList& earlier,
                                               const KeyListSource& read) {
  StoredKeyList difference = DifferenceBetween(earlier.list, list);
  if (ChangesIn(difference) == 0) return std::optional<Piece>();
  const auto generation = static_cast<uint8_t>(earlier.list.generation + 1);
  if (generation == 0) return std::optional(EncodeKeyList(list));
  Digest base = earlier.digest;
  if (BaseGenerationOf(generation) != earlier.list.generation) {
    base = earlier.list.bases.at(std::popcount(BaseGenerationOf(generation)));
    KVD_ASSIGN_OR_RETURN(const KeyList older, read(base));
    difference = DifferenceBetween(older, list);
  }
  difference.generation = generation;
  difference.base = std::move(base);
  const bool is_small = ChangesIn(difference) * kEntriesPerChange <= list.keys.size();
  return std::optional(is_small ? EncodeStoredKeyList(difference) : EncodeKeyList(list));
}

StatusOr<KeyList> ApplyDifference(KeyList base, StoredKeyList difference) {
  KeyListBuilder merged;
  KeyList& added = difference.added;
  auto next = added.keys.begin();
  auto removed = difference.removed.begin();
  for (uint32_t at = 0; at < base.keys.size(); ++at) {
    if (removed != difference.removed.end() && *removed == at) {
      ++removed;
      continue;
    }
    for (; next != added.keys.end() && next->place() < base.keys[at].place(); ++next) {
      merged.Add(std::move(*next), added);
    }
    merged.Add(std::move(base.keys[at]), base);
  }
  for (; next != added.keys.end(); ++next) merged.Add(std::move(*next), added);
  KeyList list = std::move(merged).Build();
  if (removed != difference.removed.end() || list.keys.empty()) {
    return Damaged("a difference does not fit its base");
  }
  list.generation = difference.generation;
  list.bases = std::move(base.bases);
  list.bases.push_back(std::move(difference.base));
  return list;
}

}  // namespace kvd::backup

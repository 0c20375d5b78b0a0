// Reads the earlier copy of a partition, forwards only and one key list at a time.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/backup/difference.h"
#include "client/backup/format.h"
#include "common/status.h"

namespace kvd::backup {

// An earlier copy of the partition, whose values need not be stored again. By default none.
struct Base {
  PartitionRecord partition{};
  KeyListSource read_key_list{};
  std::function<StatusOr<std::vector<std::string>>(const Digest&)> read_values{};

  // The new copy stores its key lists as differences, and merges small pieces of values.
  bool is_frequent = false;
};

class BaseCursor {
 public:
  // Of each key list, pieces of together at most `max_merged_bytes` are merged.
  BaseCursor(const Base& base, uint64_t max_merged_bytes)
      : base_(base), max_merged_bytes_(max_merged_bytes) {}

  // Moves to the first entry that is not before `wanted`. Returns false if there is none.
  [[nodiscard]] StatusOr<bool> Seek(const ListedKey& wanted);

  // Like Seek(), but returns whether the earlier copy has `wanted` with the same value.
  [[nodiscard]] StatusOr<bool> Find(const ListedKey& wanted);

  void Skip() { ++at_; }

  // The list that was read last; an empty one if none was.
  [[nodiscard]] const std::shared_ptr<const NamedKeyList>& current() const { return current_; }

  // REQUIRES of these three: the last call was a Seek() or Find() that returned true.
  [[nodiscard]] const ListedKey& key() const { return current_->list.keys[at_]; }
  [[nodiscard]] const ValuePiece& piece() const { return current_->list.pieces[key().piece]; }
  // The key's value if it is to move into a new piece, or else nullptr.
  [[nodiscard]] const std::string* value_to_merge() const;

 private:
  [[nodiscard]] Status ReadNextList();
  [[nodiscard]] Status ReadPiecesToMerge();

  const Base& base_;
  const uint64_t max_merged_bytes_;
  size_t next_list_ = 0;
  std::shared_ptr<const NamedKeyList> current_ = std::make_shared<NamedKeyList>();
  size_t at_ = 0;
  std::map<uint32_t, std::vector<std::string>> to_merge_;  // By ListedKey::piece.
};

}  // namespace kvd::backup

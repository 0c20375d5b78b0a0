// Reads a range of keys of one partition as it stood at one moment, for the scans of clients. It
// leaves the caches as they are, and its caller can stop it after a bounded amount of work, however
// many deleted keys the range has.
//
// Threading: a reader is confined to one thread, and does not outlive its store.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include <vector>
#include "common/key_range.h"
#include "common/status.h"
#include "server/storage/store.h"

namespace kvd::storage {

// One key and its value, as passed to a RangeReader::Visitor. The views last only for that call.
struct RangeRecord {
  std::string_view key;

  // The value's metadata. nullopt if this record only reports progress through many deleted keys.
  // All keys before `key` have then been visited, and a read that resumes at `key` has advanced.
  std::optional<StoredHead> head = {};
  std::string_view value = {};
};

[[nodiscard]] inline RangeRecord RangeRecordOf(std::string_view key, const StoredValue& stored) {
  return {key, StoredHead{stored.version, stored.value.size(), stored.expires_at, stored.parts},
          stored.value};
}

// Copies a record. REQUIRES: it has a head.
[[nodiscard]] inline StoredKey StoredKeyOf(const RangeRecord& record) {
  const StoredHead& head = *record.head;
  return {std::string(record.key),
          {head.version, std::string(record.value), head.expires_at, head.parts}};
}

class RangeReader {
 public:
  virtual ~RangeReader() = default;

  // How far the partition's log has been applied; a default record if no entry has been applied.
  // May block on the disk.
  [[nodiscard]] virtual StatusOr<AppliedRecord> Applied() const = 0;

  // Visits the records in `direction`, expired ones too, until `visit` returns false. May block on
  // the disk. REQUIRES: `generation` is the generation in Applied(), or its table of parts.
  using Visitor = std::function<bool(const RangeRecord&)>;
  [[nodiscard]] virtual Status Visit(Generation generation, Direction direction,
                                     const Visitor& visit) const = 0;

  // Later visits leave out the keys that are not in `range`.
  virtual void Narrow(const KeyRange& range) = 0;

  // All transactions of a generation, whatever the range is, in order of index.
  [[nodiscard]] virtual StatusOr<std::vector<StoredTransaction>> Transactions(
      Generation generation) const = 0;

  // What SetNote has stored in a generation; empty if nothing.
  [[nodiscard]] virtual StatusOr<std::string> Note(Generation generation,
                                                   uint32_t number) const = 0;
};

}  // namespace kvd::storage

// Reads the keys of all partitions of a store in one order, as they stood at one moment.
//
// The key index has an entry for each stored key. It may hold too much, but never too little: only
// Get() says whether a key exists.
//
// Threading: a reader is confined to one thread, and does not outlive its store. Calls may block on
// the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "common/key_range.h"
#include "common/status.h"
#include "server/storage/store.h"

namespace kvd::storage {

struct IndexEntry {
  std::string_view key;
  PartitionId partition;
  Generation generation = 0;
};

// The first `count` entries of a range.
struct IndexWindow {
  KeyRange range = {};
  Direction direction = Direction::kForward;
  size_t count = 0;
};

class IndexReader {
 public:
  virtual ~IndexReader() = default;

  // False while the index of data that an earlier release wrote is still being built.
  [[nodiscard]] virtual bool Covers(PartitionId partition) const = 0;

  // Whether it can visit only the window that it was opened for, and get only what it visits.
  [[nodiscard]] virtual bool IsBoundToWindow() const { return false; }

  // As RangeReader::Applied().
  [[nodiscard]] virtual StatusOr<AppliedRecord> Applied(PartitionId partition) const = 0;

  // Visits the entries of `range` in `direction`, until `visit` returns false or fails. Returns
  // false if it gave up before that, among many deleted entries or at the end of its window.
  using Visitor = std::function<StatusOr<bool>(const IndexEntry&)>;
  [[nodiscard]] virtual StatusOr<bool> Visit(const KeyRange& range, Direction direction,
                                             const Visitor& visit) const = 0;

  enum class Cache : bool { kLeave, kFill };
  [[nodiscard]] virtual StatusOr<std::optional<StoredValue>> Get(const IndexEntry& entry,
                                                                 Cache cache) const = 0;

  // How many calls of Get() were answered from memory.
  [[nodiscard]] virtual uint64_t hits() const { return 0; }

  // Looks up the metadata of many entries at once, but only in memory. It sets `heads[i]` if it
  // knows what Get() would find for `entries[i]`, and leaves the other elements as they are.
  using KnownHead = std::optional<std::optional<StoredHead>>;
  virtual void PeekHeads(std::span<const IndexEntry> /*entries*/,
                         std::span<KnownHead> /*heads*/) const {}

  // Visits all keys of a partition in no particular order, if all of them are in memory. They are
  // those of the returned record, which may be later than Applied(). If it returns nullopt, the
  // visited keys mean nothing. `visit` gets the time of that record, and must not take a lock.
  using CachedVisitor =
      absl::FunctionRef<void(std::string_view key, const StoredHead& head, UnixMillis time)>;
  [[nodiscard]] virtual std::optional<AppliedRecord> VisitCached(PartitionId /*partition*/,
                                                                 CachedVisitor /*visit*/) const {
    return std::nullopt;
  }
};

}  // namespace kvd::storage

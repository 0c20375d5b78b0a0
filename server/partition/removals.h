// Which entries have removed which keys, for watchers that catch up from the log. The store keeps
// nothing of a removed key, and the log does not say whether a deletion took effect.
//
// A replica notes removals as it applies them, once the partition has reigns (history.h). It keeps
// the latest ones in a ring of pages, which are notes of the store. Like the log, they are the
// replica's own, and no part of a snapshot. A page has for each removal:
//
//   index u64 | the low half of the key's hash u32, whose lowest bit says instead if it had expired
//
// Pure except for reading the store. Threading: each object is confined to one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/watch.h"
#include "server/storage/range_reader.h"
#include "server/storage/store.h"

namespace kvd::partition {

inline constexpr uint32_t kRemovalPages = 64;
inline constexpr size_t kRemovalsPerPage = 192;

// Begins a page of its own, so that a start need not read the last one.
class RemovalWriter {
 public:
  // `kind` is kDeleted or kExpired.
  void Add(Index index, std::string_view key, WatchEvent::Kind kind, storage::RemovalsKept& kept);

  void MoveChangesTo(storage::StoreBatch& batch, PartitionId partition,
                     const storage::AppliedRecord& applied);

 private:
  std::string page_;
  bool has_changed_ = false;
  std::vector<std::string> filled_;  // The pages before `page_` that are not in a batch yet.
};

class Removals {
 public:
  // Reads the removals of the entries behind `after`, as far as they are kept. `applied` is that of
  // `reader`. DATA_LOSS if a page is missing or damaged.
  [[nodiscard]] static StatusOr<Removals> Read(const storage::RangeReader& reader,
                                               const storage::AppliedRecord& applied, Index after);

  [[nodiscard]] bool Covers(Index index) const { return index > after_; }

  // How the entry has removed the key; nullopt if it has not. REQUIRES: Covers(index).
  [[nodiscard]] std::optional<WatchEvent::Kind> Find(Index index, std::string_view key) const;

 private:
  Index after_ = 0;
  std::set<std::pair<Index, uint32_t>> removals_;
};

}  // namespace kvd::partition

// What a replica keeps in memory about its parts. It has a bounded size, however many parts and
// keys there are, and is stored as one note. Only `last_id` and `drafts` are replicated.
//
// Pure but for reading the store. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/parts.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/range_reader.h"
#include "server/storage/store.h"

namespace kvd::partition {

// A counting filter of the keys that have parts. A put of any other key need not read what it
// overwrites. A counter that has reached its limit stays there, until no key has parts.
struct OwnerFilter {
  static constexpr size_t kCounters = 4096;

  uint64_t keys = 0;
  std::string counters = {};  // Empty without keys.

  void Add(std::string_view key);
  void Remove(std::string_view key);
  [[nodiscard]] bool MayHave(std::string_view key) const {
    return keys > 0 && counters[CounterOf(key)] != 0;
  }

  [[nodiscard]] static size_t CounterOf(std::string_view key);
};

struct Draft {
  static constexpr size_t kMaxPerPartition = 256;
  static constexpr uint64_t kLifetimeMs = 600'000;

  std::string key;
  storage::PartsId id = 0;
  UnixMillis expires_at = 0;
};

// The positions of the trash list (part_table.h) that are in use.
struct TrashList {
  uint64_t first = 0;
  uint64_t end = 0;
  PartNumber next = 0;  // The parts of the first set below this number are deleted.

  [[nodiscard]] bool empty() const { return first == end; }
};

struct PartLedger {
  storage::PartsId last_id = 0;        // 0: the partition has never had parts.
  std::map<Index, Draft> drafts = {};  // By the entries that began them.
  OwnerFilter owners = {};
  TrashList trash = {};

  // Lets the simulator end drafts sooner. It is not stored, and all replicas must have the same.
  uint64_t draft_ms = Draft::kLifetimeMs;

  // These two fail with DATA_LOSS if the ledger is missing or malformed.
  [[nodiscard]] static StatusOr<PartLedger> Load(const storage::RangeReader& reader,
                                                 const storage::AppliedRecord& applied);
  [[nodiscard]] static StatusOr<PartLedger> Decode(std::string_view bytes);

  // last id u64 | trash: first, end, next u64 | keys u64 | counters
  // for each draft: index u64 | key | id u64 | expiry time u64
  [[nodiscard]] std::string Encode() const;
  [[nodiscard]] storage::StoreBatch::SetNote Note(PartitionId partition,
                                                  storage::Generation generation) const;

  [[nodiscard]] PartLedger Replicated() const { return {last_id, drafts}; }

  // nullptr unless `key` has that draft.
  [[nodiscard]] const Draft* FindDraft(Index draft, std::string_view key) const;
};

// Sums over replicas, for metrics.
struct PartCounts {
  uint64_t keys = 0;   // That have parts.
  uint64_t parts = 0;  // Of keys and drafts, like `bytes`.
  uint64_t bytes = 0;
  uint64_t drafts = 0;
  uint64_t trash_parts = 0;

  friend bool operator==(const PartCounts&, const PartCounts&) = default;
};

}  // namespace kvd::partition

// One page of a scan: the first keys of a range among several partitions.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/key_range.h"
#include "common/types.h"

namespace kvd::partition {

enum class ScanWant : uint8_t { kKeys, kHeads, kValues, kCount };

// Makes all pages of a scan of one partition come from one snapshot, see scan_snapshots.h.
struct ScanSnapshot {
  std::optional<Index> index = {};  // nullopt: open one.
  Index known = 0;                  // Values up to this version are replaced by their hash.

  friend bool operator==(const ScanSnapshot&, const ScanSnapshot&) = default;
};

struct ScanQuery {
  KeyRange range = {};
  uint32_t limit = 0;      // Entries, at least 1.
  uint32_t max_bytes = 0;  // Of their keys and values. The first entry may be larger.
  ScanWant want = ScanWant::kValues;
  std::optional<ScanSnapshot> snapshot = {};  // Only with kValues.

  friend bool operator==(const ScanQuery&, const ScanQuery&) = default;
};

// Fields that are not wanted are empty or 0.
struct ScanEntry {
  std::string key;
  std::string value = {};
  Version version = 0;
  uint64_t value_bytes = 0;
  UnixMillis expires_at = 0;   // 0: never.
  uint64_t expires_in_ms = 0;  // At least 1 if it expires, but 0 in a snapshot.
  std::optional<uint64_t> value_hash = {};

  friend bool operator==(const ScanEntry&, const ScanEntry&) = default;
};

// All keys that `partitions` have from the start of the range up to `next`.
struct ScanPage {
  std::vector<ScanEntry> entries = {};       // In order of key.
  uint64_t count = 0;                        // Keys that were only counted.
  std::string next = {};                     // Exclusive. Empty: the end of the range.
  std::vector<PartitionId> partitions = {};  // Ascending.
  Index index = 0;                           // Of the snapshot, if one was read.

  // In memory or in a message, about.
  [[nodiscard]] uint64_t bytes() const;

  friend bool operator==(const ScanPage&, const ScanPage&) = default;
};

// Takes entries in any order, and keeps the smallest that fit the limits of a query.
class PageBuilder {
 public:
  explicit PageBuilder(const ScanQuery& query) : limit_(query.limit), max_bytes_(query.max_bytes) {}

  // Where the page ends so far, as in ScanPage. It only moves down.
  [[nodiscard]] const std::string& next() const { return next_; }
  [[nodiscard]] bool Reaches(std::string_view key) const { return next_.empty() || key < next_; }

  void Add(ScanEntry entry);

  // A count cannot be cut afterwards, so only a page of one partition may have one.
  void Count() { ++count_; }

  // Some partition was not read from `key` on, so the page ends before it. Empty: no-op.
  void CutAt(std::string_view key);

  // Adds a page of other partitions.
  void Merge(ScanPage page);

  // Without `partitions`.
  [[nodiscard]] ScanPage Build() &&;

 private:
  struct ByKey {
    bool operator()(const ScanEntry& a, const ScanEntry& b) const { return a.key < b.key; }
  };

  // Returns its key.
  std::string DropLast();

  uint32_t limit_;
  uint32_t max_bytes_;
  std::set<ScanEntry, ByKey> entries_;
  uint64_t bytes_ = 0;
  uint64_t count_ = 0;
  Index index_ = 0;
  std::string next_;
};

}  // namespace kvd::partition

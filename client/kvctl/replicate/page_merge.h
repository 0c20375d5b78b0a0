// Finds the keys in which two clusters differ. It merges their scans in key order, a page at a
// time, so its memory does not grow with the number of keys.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/answers.h"
#include "common/clock.h"

namespace kvd::kvctl {

// The first keys of a cluster behind some key, in order.
struct EntryPage {
  std::vector<client::ScanEntry> entries{};
  bool is_last = true;  // No key follows. REQUIRES: a page that is not the last has entries.
};

// What the two clusters have for one key. Null: the key is absent there.
struct EntryPair {
  const client::ScanEntry* source = nullptr;
  const client::ScanEntry* target = nullptr;

  // REQUIRES: one of them has the key.
  [[nodiscard]] const std::string& key() const {
    return (source != nullptr ? source : target)->key;
  }

  // REQUIRES: both have the key.
  [[nodiscard]] bool has_equal_values() const;

  // Compares the value and the expiry time. Versions are each cluster's own.
  [[nodiscard]] bool is_equal() const;
};

[[nodiscard]] EntryPair PairOf(const std::optional<client::ScanEntry>& source,
                               const std::optional<client::ScanEntry>& target);

struct MergedPages {
  uint64_t equal = 0;
  std::vector<EntryPair> unequal{};     // In key order. They point into the pages.
  std::optional<std::string> behind{};  // The next pages begin behind this key; nullopt: done.

  // Keys that are equal but for their parts, which a scan does not show. Not counted in `equal`.
  std::vector<EntryPair> undecided{};
};

// Compares two pages that begin behind the same key, as far as both reach.
[[nodiscard]] MergedPages MergePages(const EntryPage& source, const EntryPage& target);

// 0 if the key does not expire.
[[nodiscard]] UnixMillis ExpiryTimeOf(const client::ScanEntry& entry);

}  // namespace kvd::kvctl

// Remembers the metadata of large values that have left the cache. A write to a small partition
// looks up what it overwrites (size_estimate.h), and would otherwise read the value from disk.
//
// A key is known by 80 bits of a seeded hash. With 10,000 keys, one lookup in 10^20 finds the entry
// of another.
//
// Gain on two cores: 2 to 4 times the pipelined puts per second, when they overwrite 200,000 values
// of 1000 bytes with a cache of 16 MiB.
//
// Threading: const calls may run concurrently. All other calls need exclusive access.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/container/btree_map.h"
#include "server/storage/store.h"

namespace kvd::storage {

class HeadTable {
 public:
  static constexpr uint64_t kEntryBytes = 36;  // With the spare room of the tree.

  // Smaller values are not worth an entry: as many would take much of the cache.
  static constexpr uint64_t kMinValueBytes = 256;

  explicit HeadTable(uint64_t seed) : seed_(seed) {}

  // nullopt means unknown.
  [[nodiscard]] std::optional<StoredHead> Find(std::string_view key) const;

  // Replaces the entry of `key`. It is removed if the key is absent, or if its head is not worth an
  // entry or does not fit one. Without `may_grow` no entry is added.
  void Set(std::string_view key, const std::optional<StoredHead>& head, bool may_grow);

  void Clear() { entries_.clear(); }
  [[nodiscard]] uint64_t bytes() const { return entries_.size() * kEntryBytes; }

 private:
  struct Entry {
    uint64_t more_hash : 16;
    uint64_t version : 48;
    uint64_t expires_at : 42;
    uint64_t bytes : 22;

    [[nodiscard]] StoredHead head() const { return {version, bytes, expires_at}; }
  };

  const uint64_t seed_;
  absl::btree_map<uint64_t, Entry> entries_;
};

}  // namespace kvd::storage

// Compares the keys of a cluster with those of a backup, by value, parts and expiry time. The two
// may have different partitions, so their keys come in no common order. The index therefore holds
// hashes of the backup's keys, 32 bytes for each.
//
// Pure. Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>

#include "client/backup/read.h"
#include "common/clock.h"

namespace kvd::backup {

// What the cluster has of a key. kNew: the backup lacks it, or has it expired.
enum class KeyState : uint8_t { kMissing, kDifferent, kNew, kEqual };

// The fingerprint of a key is the sum over its records. It does not depend on the key's name.
[[nodiscard]] uint64_t FingerprintOf(const Record& record);

class KeyIndex {
 public:
  void Add(const Record& record);

  // Marks all keys as missing. Call it after the last Add(), and before the methods below.
  void BeginComparison();

  // Whether the backup has the key, and it has not expired at `now`.
  [[nodiscard]] bool Has(std::string_view key, UnixMillis now) const;

  // Records that the cluster has the key. REQUIRES: the key was added.
  KeyState Compare(std::string_view key, uint64_t fingerprint);

  [[nodiscard]] KeyState StateOf(std::string_view key) const;

  // Leaves out the keys that have expired at `now`.
  [[nodiscard]] uint64_t CountMissing(UnixMillis now) const;

 private:
  struct Entry {
    [[nodiscard]] bool IsAlive(UnixMillis now) const { return expires_at == 0 || expires_at > now; }

    uint64_t key_hash = 0;
    uint64_t fingerprint = 0;
    UnixMillis expires_at = 0;
    KeyState state = KeyState::kMissing;
  };

  void Append(const Entry& entry);
  [[nodiscard]] std::optional<size_t> Find(std::string_view key) const;

  std::deque<Entry> entries_;  // A vector would need twice the memory while it grows.
};

}  // namespace kvd::backup

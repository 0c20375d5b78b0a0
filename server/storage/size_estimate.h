// How many keys a partition holds, and how large they are. In small partitions all keys are
// counted, which makes each write look up the value that it overwrites. In large partitions the
// lookup would go to disk and cost more than the write. They count only a sample: every 16th key,
// chosen by hash. The estimate is usually within 4 % for 10,000 keys, and closer for more.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace kvd::storage {

struct DataSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;  // The total size of the keys and their values.

  friend bool operator==(const DataSize&, const DataSize&) = default;
};

// Counts the keys seen so far by a scan of a whole partition: all of them, and the sampled ones.
struct KeyCount {
  uint64_t all = 0;
  uint64_t sample = 0;

  void Add(std::string_view key);
};

struct SizeEstimate {
  std::optional<DataSize> all = DataSize{};  // Exact size; nullopt once there were too many keys.
  DataSize sample;

  // Whether Add() and Remove() must be called for this key.
  [[nodiscard]] bool Counts(std::string_view key) const;

  // Account for an added or a removed key. Both are no-ops unless Counts(key).
  void Add(std::string_view key, uint64_t value_bytes);
  void Remove(std::string_view key, uint64_t value_bytes);

  // Builds an estimate from an exact size that has no sample. The sample is set to 1/16 of `all`.
  [[nodiscard]] static SizeEstimate Of(const DataSize& all);

  // Whether this estimate has counted more keys than a full scan has found, which means data loss.
  // Large partitions compare only the sample, and miss a loss of 200 keys 3 times in a million.
  [[nodiscard]] bool IsMoreThan(const KeyCount& found) const {
    return all ? found.all < all->keys : found.sample < sample.keys;
  }

  // The size of all keys: exact if known, otherwise extrapolated from the sample.
  [[nodiscard]] DataSize total() const;

  friend bool operator==(const SizeEstimate&, const SizeEstimate&) = default;
};

}  // namespace kvd::storage

// How many keys a partition holds, and how large they are. In small partitions all keys are
// counted, for which each write has to look up what it overwrites. In large ones that would cost
// more than the write itself, because not all keys are in memory. There only every 16th key is
// looked up, chosen by its hash, and stands for 16. The count of 10,000 keys is then usually within
// 4 %, and that of more keys closer.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace kvd::storage {

struct DataSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;  // Of keys and values.

  friend bool operator==(const DataSize&, const DataSize&) = default;
};

// The keys that a read of a whole partition has found so far.
struct KeyCount {
  uint64_t all = 0;
  uint64_t sample = 0;

  void Add(std::string_view key);
};

struct SizeEstimate {
  std::optional<DataSize> all = DataSize{};  // nullopt: there are, or have been, too many.
  DataSize sample;

  // Whether Add() and Remove() have to be told of this key.
  [[nodiscard]] bool Counts(std::string_view key) const;

  // A key is there, with a value of so many bytes, and is no more. No-ops for what is not counted.
  void Add(std::string_view key, uint64_t value_bytes);
  void Remove(std::string_view key, uint64_t value_bytes);

  // Of keys that were counted without a sample, which is then a guess.
  [[nodiscard]] static SizeEstimate Of(const DataSize& all);

  // Whether keys that were counted are missing in `found`. In a large partition a gap of 200 keys
  // goes unnoticed three times in a million.
  [[nodiscard]] bool IsMoreThan(const KeyCount& found) const {
    return all ? found.all < all->keys : found.sample < sample.keys;
  }

  // Of all keys: counted, or estimated.
  [[nodiscard]] DataSize total() const;

  friend bool operator==(const SizeEstimate&, const SizeEstimate&) = default;
};

}  // namespace kvd::storage

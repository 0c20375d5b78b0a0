// Bloom filters over all keys of small partitions. Private to rocks/.
//
// A write to a small partition looks up what it overwrites (size_estimate.h). For a new key RocksDB
// asks the filter of every file, which costs more than the insert. So a partition in which many
// lookups fail is read once, and gets one filter, until it outgrows that. Deleted keys stay in it.
//
// Gain on two cores: about 1.25 times the pipelined puts per second, while three empty nodes get
// their first million random keys.
//
// Threading: thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/lookup_map.h"
#include "server/storage/rocks/database.h"
#include "server/storage/store.h"

namespace kvd::storage {

// A full filter takes about 2 % of absent keys for present.
class KeyFilter {
 public:
  static constexpr size_t kMaxKeys = 12'000;
  static constexpr size_t kBytes = 16U << 10U;

  void Add(std::string_view key);
  [[nodiscard]] bool MayHold(std::string_view key) const;
  [[nodiscard]] bool is_full() const { return keys_ >= kMaxKeys; }

 private:
  std::array<uint64_t, kBytes / sizeof(uint64_t)> words_{};
  size_t keys_ = 0;
};

class KeyFilters {
 public:
  // A partition is read after so many lookups have failed, or later if it has many keys.
  static constexpr uint64_t kMinMisses = 32;

  // `db` must outlive this object. The filters take about `max_bytes` at most.
  KeyFilters(const Database& db, uint64_t max_bytes)
      : db_(db), spare_filters_(max_bytes / KeyFilter::kBytes) {}

  // If false, the key is absent.
  [[nodiscard]] bool MayHold(PartitionId partition, Generation generation,
                             std::string_view key) const ABSL_LOCKS_EXCLUDED(mu_);

  // Call when the database has not found a key. May read the partition.
  void OnMiss(PartitionId partition, Generation generation) ABSL_LOCKS_EXCLUDED(mu_);

  // Call after the database has `batch`: a filter that is built meanwhile then misses no key.
  void OnWritten(const StoreBatch& batch) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Partition {
    std::unique_ptr<KeyFilter> filter;
    Generation generation = 0;  // Of `filter`.
    uint64_t misses = 0;        // Since it last had a filter.
  };

  [[nodiscard]] KeyFilter* Find(PartitionId partition, Generation generation) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // nullptr if the partition is too large to be read.
  [[nodiscard]] StatusOr<std::unique_ptr<KeyFilter>> Read(PartitionId partition,
                                                          Generation generation,
                                                          uint64_t max_keys) const;
  void Add(const StoreBatch::Put& put) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Forget(PartitionId partition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Database& db_;
  mutable absl::Mutex mu_;
  LookupMap<PartitionId, Partition> partitions_ ABSL_GUARDED_BY(mu_);
  uint64_t spare_filters_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::storage

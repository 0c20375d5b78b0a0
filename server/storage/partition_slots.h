// A table with one slot for each partition, in which other threads find slots without a lock. A
// slot is never removed or moved.
//
// Threading: FindOrAdd() on one thread. Find() on any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <forward_list>
#include <memory>

#include "common/types.h"

namespace kvd::storage {

template <typename Slot>
class PartitionSlots {
 public:
  // Returns nullptr if the partition has no slot yet.
  [[nodiscard]] Slot* Find(PartitionId partition) const {
    Entry* entry = (*buckets_)[partition.value % kBuckets];
    while (entry != nullptr && entry->partition != partition) entry = entry->next;
    return entry != nullptr ? &entry->slot : nullptr;
  }

  // Other threads may see a new slot in its default state.
  Slot& FindOrAdd(PartitionId partition) {
    if (Slot* slot = Find(partition)) return *slot;
    std::atomic<Entry*>& bucket = (*buckets_)[partition.value % kBuckets];
    Entry& entry = entries_.emplace_front();
    entry.partition = partition;
    entry.next = bucket;
    bucket = &entry;
    return entry.slot;
  }

 private:
  static constexpr size_t kBuckets = 2048;

  struct Entry {
    PartitionId partition;
    Entry* next = nullptr;
    Slot slot;
  };
  using Buckets = std::array<std::atomic<Entry*>, kBuckets>;

  std::unique_ptr<Buckets> buckets_ = std::make_unique<Buckets>();
  std::forward_list<Entry> entries_;
};

}  // namespace kvd::storage

// Finds the keys of a partition that have expired, without looking at the others.
//
// The index is a set of (due, key) in the store. It belongs to one replica: it is in no snapshot
// and no digest, and decides nothing. A write adds an entry without reading the one before, so
// entries may be stale. To keep them few, `due` is the key's end with its low bits cleared, up to
// 1/16 of the TTL: a key that is renewed all the time has 32 entries at most. A sweep that meets
// such an entry files it again under the exact end, and removes stale ones.
//
// Invariant: every stored value with an end has an entry whose `due` is that end, rounded in this
// way or exact.
//
// Pure but for reading the store. Threading: confined to the thread that applies.
#pragma once

#include <cstddef>
#include <functional>
#include <limits>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/store.h"

namespace kvd::partition {

inline constexpr UnixMillis kNothingDue = std::numeric_limits<UnixMillis>::max();

// Called after each key that is swept or cleared up, with no lock held: nobody waits for this work,
// so its thread may let others run. May be empty.
using AfterExpiredKey = std::function<void()>;

// Look at the entries that are due at `now`.
struct SweepJob {
  PartitionId partition;
  UnixMillis now = 0;

  // Only the owner can have expired keys deleted. Other replicas stop at the first one.
  bool is_owner = false;
};

struct Swept {
  std::vector<std::string> expired = {};  // As many as one log entry should delete.
  bool has_more = false;                  // A limit ended the sweep.
  UnixMillis next_due = kNothingDue;      // See ExpiryIndex.
  uint64_t visited = 0;                   // Entries.
};

// Where to file a key that ends at `end`, at the partition's time `time`. REQUIRES: time < end.
[[nodiscard]] UnixMillis RoundedDue(UnixMillis end, UnixMillis time);

class ExpiryIndex {
 public:
  ExpiryIndex(PartitionId partition, const storage::AppliedRecord& applied);

  void Add(storage::DueKey entry, storage::StoreBatch& batch);
  void Remove(storage::DueKey entry, storage::StoreBatch& batch) const;

  // The entries of expired keys stay until the keys are deleted. The caller writes `batch`, unless
  // this fails.
  [[nodiscard]] StatusOr<Swept> Sweep(const SweepJob& job, const storage::Store& store,
                                      storage::StoreBatch& batch, const AfterExpiredKey& after_key);

  // No entry is due earlier.
  [[nodiscard]] UnixMillis next_due() const { return first_.due; }

 private:
  PartitionId partition_;
  storage::Generation generation_;

  // No entry is below this one. Sweeps begin here, because the store would have to step over the
  // tombstones of all removed entries if they began at the front.
  storage::DueKey first_;
};

}  // namespace kvd::partition

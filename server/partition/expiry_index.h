// Finds the keys of a partition that have expired, without looking at the others.
//
// The index is a set of (due, key) in the store. It is local to one replica: it is in no snapshot
// or digest, and affects no outcome. A write adds an entry without reading the previous one, so
// entries may be stale. To keep them few, `due` is the expiry time rounded down by up to 1/16 of
// the TTL, so a constantly renewed key has at most 32 entries. A sweep moves a rounded entry to the
// exact expiry time, and removes stale entries.
//
// Invariant: every stored value that expires has an entry at its exact or rounded expiry time,
// unless it is past that time and locked. It gets a new entry when the lock ends.
//
// Pure except for reading the store. Threading: confined to the applier thread.
#pragma once

#include <cstddef>
#include <functional>
#include <limits>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/status.h"
#include "common/types.h"
#include "server/partition/transactions.h"
#include "server/storage/store.h"

namespace kvd::partition {

inline constexpr UnixMillis kNothingDue = std::numeric_limits<UnixMillis>::max();

// Called after each key that is swept or deleted as expired, with no lock held, so that this
// background work can yield the CPU. May be empty.
using AfterExpiredKey = std::function<void()>;

// A request to visit the expiry index entries of a partition that are due at `now`.
struct SweepJob {
  PartitionId partition;
  UnixMillis now = 0;

  // Whether this replica leads and so can propose deletions. If not, stop at the first expired key.
  bool is_owner = false;
};

struct Swept {
  std::vector<std::string> expired = {};  // Expired keys, few enough for one log entry.
  bool has_more = false;                  // The sweep hit its work limit; more may be due.
  UnixMillis next_due = kNothingDue;      // No remaining index entry is due before this time.
  uint64_t visited = 0;
};

// Returns the due time under which a key is indexed: `expires_at`, rounded down by at most 1/16 of
// the TTL that remains at `time`. REQUIRES: time < expires_at.
[[nodiscard]] UnixMillis RoundedDue(UnixMillis expires_at, UnixMillis time);

class ExpiryIndex {
 public:
  ExpiryIndex(PartitionId partition, const storage::AppliedRecord& applied);

  void Add(storage::DueKey entry, storage::StoreBatch& batch);
  void Remove(storage::DueKey entry, storage::StoreBatch& batch) const;

  // Finds expired keys, and adds index changes to `batch`, which the caller writes on success. The
  // entry of an expired key stays until the key is deleted.
  [[nodiscard]] StatusOr<Swept> Sweep(const SweepJob& job, const storage::Store& store,
                                      storage::StoreBatch& batch, const AfterExpiredKey& after_key,
                                      const Transactions& open = {});

  // Reads what Sweep() would read, so that it is cached. A copy may do this on another thread.
  void Prefetch(const SweepJob& job, const storage::Store& store) const;

  // A lower bound on the due time of all entries.
  [[nodiscard]] UnixMillis next_due() const { return first_.due; }

 private:
  PartitionId partition_;
  storage::Generation generation_;

  // A position at or before the first index entry. Sweeps begin here, because a sweep from the
  // front would have to step over the store's tombstones of all removed entries.
  storage::DueKey first_;
};

}  // namespace kvd::partition

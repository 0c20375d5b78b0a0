// What a replica has applied lately, as far as the store does not show it: the names of removed
// keys, and the partition's time at recent log indexes. Readers use it to prove that their keys
// have not changed since some index (partition/reads/read_bound.h). It is kept only in memory.
//
// The applier notes an entry here before the store shows it. A reader that asks after it has read
// the store therefore learns of all entries that it has seen, and possibly of later ones.
//
// Threading: Open(), Close() and Note() on the applier thread. All else on any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <deque>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/types.h"
#include "server/storage/partition_slots.h"

namespace kvd::storage {

struct RemovedKey {
  Index index = 0;  // The log entry that removed it.
  std::string key;
};

class RecentChanges {
 public:
  // The oldest removed keys are forgotten when the list takes more memory than this.
  static constexpr size_t kMaxRemovedBytes = 16U << 10U;
  static constexpr size_t kMaxTimes = 32;

  // The replica starts from a state at `index`, and nothing is known about earlier entries.
  void Open(Index index, UnixMillis time);

  // Call this before the replica's data is replaced or deleted.
  void Close();

  // The entries up to `index` are about to be written to the store. `removed` ascends by index.
  void Note(Index index, UnixMillis time, std::vector<RemovedKey> removed);

  // The highest index that was noted, which is committed. nullopt unless the replica is open.
  [[nodiscard]] std::optional<Index> committed() const;

  // Whether an entry after `index` has removed a key that `matches`. The answer is also true if the
  // list does not reach back that far. It takes no lock if nothing was removed after `index`.
  [[nodiscard]] bool MayHaveRemoved(Index index,
                                    absl::FunctionRef<bool(std::string_view)> matches) const;

  // The partition's time at `index` or at an earlier index. It is 0 if no such time is known.
  [[nodiscard]] UnixMillis TimeAt(Index index) const;

 private:
  static constexpr Index kClosed = std::numeric_limits<Index>::max();

  struct TimeAtIndex {
    Index index = 0;
    UnixMillis time = 0;
  };

  // This never falls, not even if the replica is deleted and created again.
  std::atomic<Index> committed_ = 0;
  // No entry after this one has removed a key. It is at least `complete_after_`.
  std::atomic<Index> last_removal_ = kClosed;

  mutable absl::Mutex mu_;
  Index complete_after_ ABSL_GUARDED_BY(mu_) = kClosed;  // `removed_` covers all later entries.
  size_t newest_time_ ABSL_GUARDED_BY(mu_) = 0;          // A position in the ring `times_`.
  size_t removed_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<RemovedKey> removed_ ABSL_GUARDED_BY(mu_);
  std::array<TimeAtIndex, kMaxTimes> times_ ABSL_GUARDED_BY(mu_) = {};
};

// The recent changes of all replicas of one shard.
using ShardChanges = PartitionSlots<RecentChanges>;

}  // namespace kvd::storage

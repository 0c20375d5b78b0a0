// The moments of a node's atomic watches. Watches of the same keys share one hold. Writers of those
// keys wait for it, so holds begin only when they are asked for, and at least kHoldEvery apart.
//
// A hold of all partitions is costly, and the prefixes of different watches may have the same
// writers. These holds therefore begin together, in batches, with a pause after each batch. That
// bounds their share of the CPU and of the writers' time, however many prefixes are watched. If
// many are busy, each gets fewer moments, in the order in which they became due. Half of each batch
// is reserved for prefixes that were quiet, so that they do not wait for all the busy ones.
//
// A hold that is refused is repeated for the time of a request before its watches are told.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/barrier/atomic_watch.h"
#include "server/node/barrier/read_barrier.h"
#include "server/node/core/watch.h"
#include "server/node/peers/clocks.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/shard_parts.h"
#include "server/node/watch/moment.h"

namespace kvd::node {

class SharedMoments {
 public:
  static constexpr Duration kHoldEvery = std::chrono::milliseconds(50);
  static constexpr size_t kMaxBatchPartitions = 4096;

  // The pause after a batch lasts at least so long for each partition that it has held, and so many
  // times as long as the batch took.
  static constexpr Duration kPausePerPartition = std::chrono::microseconds(100);
  static constexpr int kPausePerHoldTime = 4;

  // On a fast network, the next batch begins at most so long after the last one began. A prefix
  // whose hold is stuck thus delays the others only a little.
  static constexpr Duration kBatchWithin = std::chrono::seconds(1);

  SharedMoments(const ShardParts& shard, const Admission& admission, const Clocks& clocks,
                ReadBarrier& barrier)
      : shard_(shard), admission_(admission), clocks_(clocks), barrier_(barrier) {}

  // The last moment of these keys, until the next hold may begin; else null. Only watches with the
  // same WatchRequest::interval share their moments.
  [[nodiscard]] MomentPtr Find(const WatchQuery& query, Duration interval) const;

  // Gets `watch` the next moment that is found. Its hold may have begun already, and the moment may
  // then lack a snapshot. REQUIRES: with a snapshot, the cluster permits Feature::kWatchSnapshots.
  void Ask(const WatchQuery& query, Duration interval, bool with_snapshot, WatchId watch);

  // Keeps the moment's snapshot, if it has one, from ending as idle.
  void OnUsed(const Moment& moment);

  // Releases the snapshots that no watch needs any more. Begins the holds that are due, if
  // `is_open` holds for one of their watches.
  void Settle(const std::function<bool(WatchId)>& is_open);
  [[nodiscard]] Instant NextWakeAt() const;

  struct Ended {
    std::vector<WatchId> watches;
    std::variant<MomentPtr, Refusal> result;
  };
  [[nodiscard]] std::vector<Ended> TakeEnded() { return std::exchange(ended_, {}); }
  [[nodiscard]] bool HasWork() const {
    return !ended_.empty() || !unused_snapshots_->empty() || NextWakeAt() <= shard_.context.now;
  }

  // The number of the moment whose hold began last.
  [[nodiscard]] uint64_t last_number() const { return last_number_; }

 private:
  struct Keys {
    std::string key;
    bool is_prefix = true;
    Duration interval = {};

    friend auto operator<=>(const Keys&, const Keys&) = default;
  };
  using Turns = std::set<std::pair<Instant, Keys>>;

  // Each is either being held, or has a turn.
  struct Wanted {
    std::vector<WatchId> watches = {};
    bool is_wide = false;  // The keys may be in all partitions.
    bool with_snapshot = false;
    MomentPtr last = nullptr;
    Instant began = {};                       // When the last hold began.
    std::optional<Instant> gives_up_at = {};  // Set from the first hold until the watches are told.
  };

  struct Batch {
    uint64_t number = 0;
    Instant began = {};
    size_t partitions = 0;
    size_t running = 0;
  };

  void BeginBatch(const std::function<bool(WatchId)>& is_open);
  void TakeTurn(Turns& turns, const std::function<bool(WatchId)>& is_open);
  void Begin(const Keys& keys, Wanted& wanted);
  void OnHoldOfBatchEnded();
  void OnGathered(const Keys& keys, Moment moment, WatchedState::Outcome outcome);

  const ShardParts& shard_;
  const Admission& admission_;
  const Clocks& clocks_;
  ReadBarrier& barrier_;

  const SnapshotLease::UnusedIds unused_snapshots_ = std::make_shared<std::vector<uint64_t>>();
  std::map<Keys, Wanted> wanted_;
  Turns narrow_turns_;
  Turns quiet_turns_;  // Wide keys that have had no hold lately.
  Turns busy_turns_;   // The other wide keys.
  Batch batch_;
  Instant next_batch_at_ = Instant::min();
  std::vector<Ended> ended_;
  uint64_t last_number_ = 0;
};

}  // namespace kvd::node

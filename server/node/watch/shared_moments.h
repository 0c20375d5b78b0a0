// The moments of a node's atomic watches. Watches of the same keys share one hold. Writers of those
// keys wait for it, so holds begin only when they are asked for, and at least kHoldEvery apart.
//
// A hold that is refused is repeated for the time of a request before its watches are told.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/barrier/atomic_watch.h"
#include "server/node/barrier/read_barrier.h"
#include "server/node/core/context.h"
#include "server/node/core/watch.h"
#include "server/node/locks/lock_table.h"
#include "server/node/peers/clocks.h"
#include "server/node/requests/admission.h"
#include "server/node/requests/routing_table.h"
#include "server/node/watch/moment.h"

namespace kvd::node {

class SharedMoments {
 public:
  static constexpr Duration kHoldEvery = std::chrono::milliseconds(50);
  static constexpr size_t kMaxHeldPartitions = 4096;  // Further holds wait for their turn.

  SharedMoments(const Context& context, const Admission& admission, const RoutingTable& routes,
                const Clocks& clocks, LockTable& locks, ReadBarrier& barrier)
      : context_(context),
        admission_(admission),
        routes_(routes),
        clocks_(clocks),
        locks_(locks),
        barrier_(barrier) {}

  // The last moment of these keys, until the next hold may begin; else null.
  [[nodiscard]] MomentPtr Find(const WatchQuery& query) const;

  // Gets `watch` the next moment that is found. Its hold may have begun already.
  void Ask(const WatchQuery& query, WatchId watch);

  // Begins the holds that are due, if `is_open` holds for one of their watches.
  void BeginDue(const std::function<bool(WatchId)>& is_open);
  [[nodiscard]] Instant NextWakeAt() const {
    return turns_.empty() || held_ >= kMaxHeldPartitions ? Instant::max() : turns_.begin()->first;
  }

  struct Ended {
    std::vector<WatchId> watches;
    std::variant<MomentPtr, Refusal> result;
  };
  [[nodiscard]] std::vector<Ended> TakeEnded() { return std::exchange(ended_, {}); }
  [[nodiscard]] bool HasWork() const { return !ended_.empty() || NextWakeAt() <= context_.now; }

  // The number of the moment whose hold began last.
  [[nodiscard]] uint64_t last_number() const { return last_number_; }

 private:
  using Keys = std::pair<std::string, bool>;  // WatchQuery::key and is_prefix.

  // Each is either being held, or in `turns_`.
  struct Wanted {
    std::vector<WatchId> watches = {};
    MomentPtr last = nullptr;
    Instant next_at = {};
    std::optional<Instant> gives_up_at = {};  // Set from the first hold until the watches are told.
  };

  void Begin(const Keys& keys, Wanted& wanted);
  void OnGathered(const Keys& keys, Moment moment, AtomicWatchPurpose::Outcome outcome);

  const Context& context_;
  const Admission& admission_;
  const RoutingTable& routes_;
  const Clocks& clocks_;
  LockTable& locks_;
  ReadBarrier& barrier_;

  std::map<Keys, Wanted> wanted_;
  std::set<std::pair<Instant, Keys>> turns_;
  std::vector<Ended> ended_;
  size_t held_ = 0;  // The partitions of the holds in flight.
  uint64_t last_number_ = 0;
};

}  // namespace kvd::node

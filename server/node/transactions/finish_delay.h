// Decides when an owner proposes the Finish of a committed transaction. While the shard serves only
// transactions whose keys nobody waits for, it keeps each Finish until the next Prepare of the same
// partition. The two entries then share their Raft messages, their sync and their apply job. Any
// other request ends the delay of all, and so does a pause between two transactions.
//
// The delay cannot change a result. The intent keeps its keys locked meanwhile, exactly as if the
// errand had been slow on the network.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class FinishDelay {
 public:
  // How long the shard waits for the next transaction. A client on a local network needs less.
  static constexpr Duration kAwaitNext = std::chrono::milliseconds(10);

  // The longest delay. After half of it, a Finish leaves with the Prepares of any partitions.
  static constexpr Duration kLongest = std::chrono::milliseconds(80);
  static_assert(kLongest < LockTable::kAskAfter);

  // Fewer errands are not delayed, so transactions of a few keys free them as early as possible.
  static constexpr size_t kFewest = 3;

  // Larger intents are not delayed. They cost more for their bytes than for their messages, and
  // count toward the partition's limit.
  static constexpr uint64_t kMaxIntentBytes = uint64_t{64} << 10U;

  // Tells whether a watcher is waiting here for a change of the key.
  using IsWatched = std::function<bool(std::string_view key)>;

  FinishDelay(const ShardParts& shard, IsWatched is_watched)
      : shard_(shard), is_watched_(std::move(is_watched)) {}

  // Offers the errand that commits `intent`. Returns false if the caller must propose it now.
  // Otherwise the errand is routed again when its delay ends.
  [[nodiscard]] bool TryDelay(Ticket ticket, PartitionId partition,
                              const partition::Intent& intent);

  // Ends the delays that are over. Call it before LockTable::TakeTurns(), so that a Finish gets
  // into the log before the Prepare that has ended its delay.
  void Settle();
  [[nodiscard]] bool HasWork() const { return !delayed_.empty() && AreAllDue(); }
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  struct Delayed {
    PartitionId partition;
    Ticket ticket;
    Instant since;
  };

  [[nodiscard]] bool MayBeAwaited(PartitionId partition, const partition::Intent& intent) const;
  [[nodiscard]] bool AreAllDue() const;
  void EndDelays(const std::function<bool(const Delayed&)>& is_due);

  const ShardParts& shard_;
  const IsWatched is_watched_;
  std::vector<Delayed> delayed_;  // The oldest is first.

  // When the shard stops waiting for the next transaction. Instant::max() once that has come.
  Instant await_next_until_ = Instant::max();
  bool is_ending_delays_ = false;
};

}  // namespace kvd::node

// Reads that wait until a majority has confirmed that this node still owns their partitions. One
// round of messages at a time confirms them, for all groups together: reads that arrive during a
// round share the next one.
//
// Under load, a round is "thrifty": it asks only a bare majority of the voters, which halves the
// number of frames with three replicas. If the replies are late, the other voters are asked too,
// and all rounds in the next kAskAllFor ask every voter.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "common/clock.h"
#include "server/node/core/request_table.h"
#include "server/raft/replica.h"

namespace kvd::node {

class ReadConfirmations {
 public:
  static constexpr size_t kManyReads = 4;  // The fewest reads for which a round is thrifty.
  static constexpr Duration kLateAfter = std::chrono::milliseconds(10);
  static constexpr Duration kAskAllFor = std::chrono::milliseconds(100);

  void Add(Ticket read) { next_.push_back(read); }

  // Whether reads are waiting, and the previous round has finished or is taking too long.
  [[nodiscard]] bool MayBegin(Instant now) const {
    return !next_.empty() && (in_flight_.empty() || now >= begin_at_);
  }

  // Begins a round and returns its reads. Pass each to Await() to get its Raft read id.
  [[nodiscard]] std::vector<Ticket> Begin(Instant now);
  [[nodiscard]] raft::ReadId Await(Ticket read);

  // Whether the latest round is thrifty: it asks only a bare majority instead of all voters.
  [[nodiscard]] bool is_thrifty() const { return is_thrifty_; }

  // Returns true, once, when a thrifty round is late and the remaining voters must be asked.
  [[nodiscard]] bool TakeLate(Instant now);

  // Removes a read that was confirmed or has failed. nullopt: it was removed before.
  [[nodiscard]] std::optional<Ticket> End(raft::ReadId id);

  template <typename Predicate>
  void Remove(const Predicate& is_over) {
    absl::erase_if(in_flight_, [&](const auto& each) { return is_over(each.second.read); });
    std::erase_if(next_, is_over);
  }

  [[nodiscard]] Instant NextWakeAt() const;

 private:
  struct InFlight {
    Ticket read;
    Instant since;
  };

  [[nodiscard]] Instant LateAt() const;

  std::vector<Ticket> next_;
  absl::btree_map<raft::ReadId, InFlight> in_flight_;
  Instant begin_at_ = Instant::min();
  Instant begun_;
  Instant thrifty_from_ = Instant::min();
  bool is_thrifty_ = false;
  bool has_left_out_ = false;  // Some voters may not have been asked about a read in flight.
  uint64_t last_id_ = 0;
};

}  // namespace kvd::node

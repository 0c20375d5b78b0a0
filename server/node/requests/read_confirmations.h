// Reads that a roll call has not confirmed, and that wait for Raft heartbeats of their own groups.
// One round of heartbeats at a time confirms them: reads that arrive during a round share the next.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/container/btree_map.h"
#include "common/clock.h"
#include "server/node/core/request_table.h"
#include "server/raft/replica.h"

namespace kvd::node {

class ReadConfirmations {
 public:
  void Add(Ticket read) { next_.push_back(read); }

  // Whether reads are waiting, and the previous round has finished or is taking too long.
  [[nodiscard]] bool MayBegin(Instant now) const {
    return !next_.empty() && (in_flight_.empty() || now >= begin_at_);
  }

  // Begins a round and returns its reads. Pass each to Await() to get its Raft read id.
  [[nodiscard]] std::vector<Ticket> Begin(Instant now);
  [[nodiscard]] raft::ReadId Await(Ticket read);

  // Removes a read that was confirmed or has failed. nullopt: it was removed before.
  [[nodiscard]] std::optional<Ticket> End(raft::ReadId id);

  template <typename Predicate>
  void Remove(const Predicate& is_over) {
    absl::erase_if(in_flight_, [&](const auto& each) { return is_over(each.second); });
    std::erase_if(next_, is_over);
  }

  [[nodiscard]] Instant NextWakeAt() const { return next_.empty() ? Instant::max() : begin_at_; }

 private:
  std::vector<Ticket> next_;
  absl::btree_map<raft::ReadId, Ticket> in_flight_;
  Instant begin_at_ = Instant::min();
  uint64_t last_id_ = 0;
};

}  // namespace kvd::node

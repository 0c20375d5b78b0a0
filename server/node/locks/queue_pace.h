// Measures how fast the transactions in one partition's queue follow one another, and estimates
// from that how long each will wait.
//
// Pure. Threading: confined to the node.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/clock.h"
#include "common/lookup_map.h"
#include "server/node/locks/claim.h"

namespace kvd::node {

class QueuePace {
 public:
  // Plain writes and reads do not count, because any number of them have their turn together.
  void OnTurn(const Claim& claim, Instant now) {
    if (!claim.has_waited || claim.only_reads() || claim.kind == Claim::Kind::kWrite) return;
    gaps_[turns_++ % gaps_.size()] = now - std::max(last_turn_, claim.since);
    last_turn_ = now;
  }

  // A median, so that one failover or dead client does not count. Zero until it is known.
  [[nodiscard]] Duration turn() const {
    auto sorted = gaps_;
    std::ranges::sort(sorted);
    return sorted[sorted.size() / 2];
  }

 private:
  std::array<Duration, 7> gaps_ = {};
  size_t turns_ = 0;
  Instant last_turn_;
};

// The longest chain of waiters in which each needs a key of the one before.
class WaitingChains {
 public:
  [[nodiscard]] int64_t AheadOf(const Claim& claim) const {
    int64_t longest = 0;
    for (const Claim::Key& one : claim.keys) {
      const auto found = lengths_.find(one.key);
      if (found != lengths_.end()) longest = std::max(longest, found->second);
    }
    return longest;
  }

  // `claim` must outlive this object.
  void Append(const Claim& claim) {
    const int64_t length = AheadOf(claim) + 1;
    for (const Claim::Key& one : claim.keys) {
      if (one.writes) lengths_[one.key] = length;
    }
  }

 private:
  LookupMap<std::string_view, int64_t> lengths_;
};

}  // namespace kvd::node

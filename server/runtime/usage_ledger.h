// Adds up what the shards of a node use (node/core/shard_usage.h).
//
// Threading: thread-safe without a lock, if one thread at a time calls it for each shard.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "server/node/core/shard.h"
#include "server/node/core/shard_usage.h"

namespace kvd::runtime {

class UsageLedger {
 public:
  // Records what `shard` uses now. Returns the sum of all other shards.
  [[nodiscard]] node::ShardUsage Exchange(uint32_t shard, const node::ShardUsage& own) {
    node::ShardUsage others;
    for (size_t i = 0; i < node::kAmounts.size(); ++i) {
      others.*node::kAmounts[i] = sums_[i].Exchange(shard, own.*node::kAmounts[i]);
    }
    return others;
  }

 private:
  struct Sum {
    uint64_t Exchange(uint32_t shard, uint64_t own) {
      const uint64_t before = of_shard[shard];
      if (own == before) return total.load(std::memory_order_relaxed) - before;
      of_shard[shard] = own;
      // A decrease wraps around, and so does the addition.
      return total.fetch_add(own - before, std::memory_order_relaxed) - before;
    }

    std::atomic<uint64_t> total = 0;
    std::array<uint64_t, node::kMaxShards> of_shard{};
  };

  std::array<Sum, node::kAmounts.size()> sums_;
};

}  // namespace kvd::runtime

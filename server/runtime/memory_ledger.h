// Adds up the memory that the shards of a node use (node/memory_use.h).
//
// Threading: thread-safe without a lock, if one thread at a time calls it for each shard.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "server/node/core/shard.h"
#include "server/node/memory_use.h"

namespace kvd::runtime {

class MemoryLedger {
 public:
  // Records what `shard` uses now. Returns the sum of all other shards.
  [[nodiscard]] node::MemoryUse Exchange(uint32_t shard, const node::MemoryUse& own) {
    return {.request_bytes = requests_.Exchange(shard, own.request_bytes),
            .recorded_event_bytes = events_.Exchange(shard, own.recorded_event_bytes),
            .unapplied_bytes = unapplied_.Exchange(shard, own.unapplied_bytes)};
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

  Sum requests_;
  Sum events_;
  Sum unapplied_;
};

}  // namespace kvd::runtime

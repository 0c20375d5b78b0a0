// Lets a worker store the job that it has just popped, even if the disk is full.
//
// A full disk takes pops, so that queues can drain. Many workers keep a copy of their job in a hash
// until it is done, and would lose the job if that copy were refused. Each pop therefore earns a
// credit of a few times its size, which writes to hashes and sorted sets may spend. The credit
// belongs to the port, because a worker may write on another connection.
//
// No credit can pay for an element whose pop earns more: a push spends none, and the credit of a
// sorted set's pop pays only for hashes.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <span>

#include "common/clock.h"
#include "server/resp/commands/pop.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class PopCredit {
 public:
  // A credit lasts for one to two of these periods.
  static constexpr Duration kPeriod = std::chrono::seconds(5);
  static constexpr uint64_t kTimesSizeOfPop = 4;

  void Earn(const Pop& pop, uint64_t bytes, Instant now);

  // Pays for all writes of `tasks`. Returns false, and spends nothing, if that is not possible.
  [[nodiscard]] bool TrySpend(std::span<Task* const> tasks, Instant now);

 private:
  // The bytes that were earned in the previous period and in the current one.
  using Balance = std::array<uint64_t, 2>;

  void Advance(Instant now);

  Instant period_ends_at_ = Instant::min();
  Balance for_all_ = {};
  Balance for_hashes_ = {};
};

}  // namespace kvd::resp

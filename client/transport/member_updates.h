// Asks for the members of the cluster every two seconds, while a watch or a lock needs that.
// proto/README.md has the rule, under "Endpoints". It also spreads watches over pools of
// connections.
//
// Threading: thread-safe. It asks on a thread of its own, which starts with the first lease.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "client/transport/engine_driver.h"

namespace kvd::client {

// The use of a pool of connections. The members are asked for as long as a lease lives, and it
// keeps the driver alive, because a watch may outlive its client.
struct PoolLease {
  EngineDriver& driver;
  PoolIndex pool = kCallPool;
};

class MemberUpdates : public std::enable_shared_from_this<MemberUpdates> {
 public:
  explicit MemberUpdates(std::shared_ptr<EngineDriver> driver) : driver_(std::move(driver)) {}

  [[nodiscard]] std::shared_ptr<const PoolLease> LeaseForCalls() { return Lease(kCallPool); }
  [[nodiscard]] std::shared_ptr<const PoolLease> LeaseForWatch() { return Lease(kFirstWatchPool); }

 private:
  [[nodiscard]] std::shared_ptr<const PoolLease> Lease(PoolIndex pool);
  void Run(const std::stop_token& stop);
  void Ask(PoolIndex pool, const std::stop_token& stop);

  const std::shared_ptr<EngineDriver> driver_;
  std::mutex mu_;
  std::condition_variable_any leased_;
  std::map<PoolIndex, size_t> leases_;  // For each pool that has any, their number.
  std::jthread thread_;                 // It is last, because its destructor waits.
};

}  // namespace kvd::client

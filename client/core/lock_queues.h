// Lines up the threads of one client that want the same lock, so that only the first of them asks
// the cluster. The queues decide nothing about who holds a lock.
//
// Threading: thread-safe. A Place is confined to one thread at a time.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "client/error.h"
#include "common/clock.h"

namespace kvd::client {

class LockQueues {
 public:
  class Place;

 private:
  struct Queue {
    std::list<Place*> waiters;
    int holders = 0;  // Above 1 if a holder has not noticed its loss yet.
    std::optional<Duration> handed_on_since;
    std::optional<Error> outage;
  };

  std::mutex mu_;
  std::map<std::string, Queue> queues_;  // Only those with waiters or holders.
};

// A waiter for a lock, and then its holder.
class LockQueues::Place {
 public:
  enum class Turn : uint8_t { kBehindWaiter, kBehindHolder, kMine };

  // How long a lock is handed on within one client before other clients get a chance.
  static constexpr Duration kLongestStreak = std::chrono::seconds(1);

  // Joins at the back. `queues` must outlive the place.
  Place(LockQueues& queues, const std::string& key);

  // Leaves, and wakes the next waiter.
  ~Place();
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

  // Waits up to `wait` for Turn::kMine.
  [[nodiscard]] Turn AwaitTurn(Duration wait);

  // Records that the turn has come after a wait. Returns true once in each kLongestStreak.
  [[nodiscard]] bool EndsStreak(Duration now);

  // Turns the waiter into a holder.
  void Hold();

  // The first waiter tells the others whether it reaches the cluster.
  void ShareOutage(const std::optional<Error>& outage);
  [[nodiscard]] std::optional<Error> shared_outage() const;

 private:
  [[nodiscard]] Queue& queue() const { return entry_->second; }
  [[nodiscard]] Turn TurnLocked() const;

  LockQueues& queues_;
  std::map<std::string, Queue>::iterator entry_;
  std::condition_variable wake_;
  bool holds_ = false;
};

}  // namespace kvd::client

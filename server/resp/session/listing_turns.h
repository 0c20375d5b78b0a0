// Lets the scripts and transactions of one node take turns if they list the same keys and write.
// Otherwise a crowd of them would list at the same time again after each conflict. Only one could
// commit each time, and all others would wait for a reservation of the range.
//
// Tasks share a queue if their first listings have the same prefix. A task joins that queue if it
// has had a range conflict, or if the queue has such a task. A turn lasts from the walks to the end
// of the round. Turns only avoid conflicts, so a task that has waited too long begins without one.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/any_invocable.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class ListingTurns {
 public:
  static constexpr Duration kLongestWait = std::chrono::seconds(5);

  explicit ListingTurns(Backend& backend) : backend_(backend) {}

  // Calls `begin` when the task may begin its walks, perhaps within this call.
  // REQUIRES: the task has a walk, and stays at its address until Leave().
  void Enter(const Task& task, absl::AnyInvocable<void()> begin);

  // Passes the turn on, if the task has one.
  void Leave(const Task& task);

 private:
  struct Member {
    const Task* task;
    bool has_conflicted;
    absl::AnyInvocable<void()> begin;
  };
  struct Queue {
    std::map<uint64_t, Member> members;  // By their tickets. The first one has the turn.
    size_t conflicted = 0;               // How many of them came with a conflict.
  };
  using Queues = std::map<std::string, Queue>;

  void BeginTurn(Queues::iterator queue);
  void StopWaiting(const std::string& prefix, uint64_t ticket);

  Backend& backend_;
  Queues queues_;                                  // By prefix. None of them is empty.
  std::map<const Task*, Queues::iterator> turns_;  // The tasks that have a turn.
  uint64_t last_ticket_ = 0;
};

}  // namespace kvd::resp

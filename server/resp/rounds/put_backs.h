// Returns popped elements that cannot reach their client to their collections, and retries through
// an outage. Every pop that the node gives up on is logged and counted here, as *unsettled*.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "server/resp/commands/pop.h"
#include "server/resp/notes/pop_notes.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class PutBacks {
 public:
  static constexpr std::string_view kNoMemory =
      "too many pops wait for the end of an outage (limits.max_inflight_bytes)";

  struct Counts {
    uint64_t put_back = 0;
    uint64_t unsettled = 0;
  };

  // Runs a task in a round, and then calls `ended`.
  using Runner = std::function<void(Task&, absl::AnyInvocable<void()> ended)>;

  PutBacks(Backend& backend, PopNotes& notes, Runner run)
      : backend_(backend), notes_(notes), run_(std::move(run)) {}

  // Undoes `pop`, or gives up on it if it is not reversible. Adding the newest pop first restores
  // the order of a list.
  void Add(Pop pop);

  // A commit that had outlived its round has undone so many pops.
  void CountDone(uint64_t pops) { counts_.put_back += pops; }

  void GiveUp(const Pop& pop, std::string_view why);

  // Logs and counts the pop, because the node may never start again, but keeps its note.
  void LeaveToNextStart(const Pop& pop);

  // Leaves all pops to the next start. REQUIRES: the backend runs no more callbacks.
  void Stop();

  // The memory of pops and commits that wait for the end of an outage. They share an eighth of
  // limits.max_inflight_bytes, which only a single one may exceed.
  [[nodiscard]] bool TryHold(uint64_t bytes);
  void Release(uint64_t bytes);
  [[nodiscard]] uint64_t held_bytes() const { return held_bytes_; }

  [[nodiscard]] bool empty() const { return pending_.empty(); }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct Pending {
    Task task;
    uint64_t held_bytes = 0;  // 0 until the task has been refused.
  };
  using Place = std::list<Pending>::iterator;

  void Run(Place pending);
  void OnEnded(Place pending);
  [[nodiscard]] bool RetryLater(Place pending);
  void CountUnsettled(const Pop& pop, std::string_view why);

  Backend& backend_;
  PopNotes& notes_;
  const Runner run_;
  std::list<Pending> pending_;
  uint64_t held_bytes_ = 0;
  Counts counts_;
};

}  // namespace kvd::resp

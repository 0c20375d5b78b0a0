// Decides when pipelines of plain SETs share a transaction although they share no key.
//
// A transaction costs two log entries in each of its partitions. Sharing one saves entries only if
// it gets more keys than there are partitions, so it begins when many more are unanswered. The
// pipelines that arrive during a shared round then wait for it, and make up the next one.
//
// Gain on two cores: about 1.6 times the SETs per second, with 64 connections to one of three nodes
// that each pipeline 16 SETs of random keys.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <set>
#include <span>

#include "common/clock.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class GroupCommit {
 public:
  static constexpr size_t kManyKeys = 512;
  static constexpr Duration kMaxWait = std::chrono::milliseconds(50);
  static constexpr Duration kSlowRound = std::chrono::milliseconds(200);

  // The keys of tasks that may share a round, or 0 if they may not.
  [[nodiscard]] static size_t CountKeys(std::span<Task* const> tasks);

  // Call with those keys when the tasks arrive, begin and end.
  void OnArrived(size_t keys, size_t partitions, Instant now);
  void OnBegun(size_t keys) { waiting_ -= keys; }
  void OnEnded(size_t keys) { unanswered_ -= keys; }

  void OnRoundBegun(Instant now) { running_since_.insert(now); }
  void OnRoundEnded(Instant begun, bool is_refused, Instant now);

  [[nodiscard]] bool IsOn(Instant now) const;
  [[nodiscard]] bool MustWait(Instant now) const;

 private:
  size_t waiting_ = 0;
  size_t unanswered_ = 0;
  Instant on_until_ = Instant::min();
  Instant paused_until_ = Instant::min();
  std::multiset<Instant> running_since_;
};

}  // namespace kvd::resp

// Lets the event loop run the node's rounds (passes over its queued events) while it is awake
// anyway. The loop then handles the node's timers, so that no other thread has to wake up, and
// gathers all ready events into one round.
//
// Several shards run their rounds and timers themselves. Gathering then wakes each of them once.
#pragma once

#include <functional>

#include "common/clock.h"

namespace kvd::runtime {

// Threading: with one shard, called by one thread. With several, by any number.
class RoundRunner {
 public:
  virtual ~RoundRunner() = default;

  // Call first. Any thread may call `wake`, which must lead to a Gather() while the loop runs.
  // It must stay valid until the runner has stopped.
  virtual void StartWatching(std::function<void()> wake) = 0;

  // Whether recent rounds had many events, so that it pays to look for more before the next one.
  [[nodiscard]] virtual bool IsBusy() const = 0;

  // Call before sleeping. Returns the time of the next timer; Instant::max() if none is set.
  [[nodiscard]] virtual Instant SleepUntil() = 0;

  // Call when the time that SleepUntil() returned has come.
  virtual void RoundIfDue() = 0;

  // Holds back the events posted from now on until RoundOfGathered() is called. Returns false, and
  // holds nothing back, if another thread is running the node.
  [[nodiscard]] virtual bool Gather() = 0;

  // Handles the events posted since Gather(). REQUIRES: Gather() has just returned true.
  virtual void RoundOfGathered() = 0;

  // Call when the event loop ends. The shards' own threads then handle the timers.
  virtual void StopWatching() = 0;
};

}  // namespace kvd::runtime

// Lets long work in the background offer its core to other threads.
//
// Under Linux's SCHED_BATCH policy, a woken thread waits until the running thread sleeps or uses up
// its time slice, which takes milliseconds. A request passes through several threads, and could
// wait that long at each. Lowering the priority of the background thread would not shorten its
// slice, and SCHED_IDLE would starve it.
//
// Threading: confined to the thread that does the background work.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "common/clock.h"

namespace kvd::runtime {

class Yielder {
 public:
  static constexpr Duration kMinSlice = std::chrono::microseconds(50);

  // On a busy machine, the time yielded is at most this multiple of the time worked.
  static constexpr int kMaxGiven = 3;

  Yielder(const Clock& clock, Instant begun, std::function<void()> yield = std::this_thread::yield)
      : clock_(clock), yield_(std::move(yield)), yield_at_(begun + kMinSlice) {}

  // For further work that begins at `begun`. What is left of the current slice still counts.
  void Resume(Instant begun) { yield_at_ = std::max(yield_at_, begun + kMinSlice); }

  // Yields the CPU if enough work was done since the last yield. Call often, with no lock held.
  void YieldIfDue() {
    const Instant before = clock_.Now();
    if (before < yield_at_) return;
    yield_();
    const Instant after = clock_.Now();
    given_ += after - before;
    yield_at_ = after + std::max(kMinSlice, (after - before) / kMaxGiven);
  }

  [[nodiscard]] Duration given() const { return given_; }

 private:
  const Clock& clock_;
  const std::function<void()> yield_;
  Instant yield_at_;
  Duration given_ = {};
};

}  // namespace kvd::runtime

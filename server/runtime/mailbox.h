// The event queue of a shard. A round is one pass that handles all queued events. A thread that
// adds an event while no other thread runs a round runs one itself. Events that arrive during a
// round are handled in the next one, by the shard's own thread. A single event therefore causes no
// thread switch, which would cost more than most rounds, and under load events are handled in
// batches. A thread that adds several events at once can gather them for one round, and others can
// leave their events for that round. Enqueue() leaves an event to the shard's own thread.
//
// Timers are run by the event loop's thread (round_runner.h), which learns from Watch() when to
// wake up. The shard's thread runs them if there is no event loop, or if the event loop would wake
// up too late.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/clock.h"

namespace kvd::runtime {

// Threading: thread-safe. One thread at a time runs a round, and each round happens before the
// next. Methods that must be called in a round abort on any other thread. Uses std::mutex for the
// reason given in queue.h.
template <typename T>
class Mailbox {
 public:
  enum class Put { kRefused, kQueued, kRunRound };

  // The shard's thread runs the first round.
  explicit Mailbox(size_t capacity) : capacity_(capacity) {}

  // Returns kRefused if the mailbox is closed, or is full and `always` is false. After kRunRound
  // the caller must run a round: call Take(), handle the events, and call Finish().
  [[nodiscard]] Put Add(T&& item, bool always) {
    const std::lock_guard lock(mu_);
    if (Refuses(always)) return Put::kRefused;
    items_.push_back(std::move(item));
    if (state_ != State::kFree) return Put::kQueued;
    BeginRound();
    return Put::kRunRound;
  }

  // Like Add(), but the caller never runs the round. Returns false if the item is refused. Call
  // Wake() afterwards; once is enough for several items.
  [[nodiscard]] bool Enqueue(T&& item, bool always) {
    const std::lock_guard lock(mu_);
    if (Refuses(always)) return false;
    items_.push_back(std::move(item));
    if (state_ == State::kFree) state_ = State::kHanded;
    return true;
  }
  void Wake() { changed_.notify_all(); }

  // Adds an item for the event loop's next round, or for any earlier one. If it returns true, the
  // caller must have the event loop call Gather().
  [[nodiscard]] bool AddForLoop(T item) {
    const std::lock_guard lock(mu_);
    if (closed_) return false;
    items_.push_back(std::move(item));
    return ++for_loop_ == 1;
  }

  [[nodiscard]] size_t pending() {
    const std::lock_guard lock(mu_);
    return items_.size();
  }

  [[nodiscard]] bool IsMine() {
    const std::lock_guard lock(mu_);
    return IsMineLocked();
  }

  // Takes all pending items, in order. REQUIRES: the calling thread runs the round.
  std::vector<T> Take() {
    const std::lock_guard lock(mu_);
    CheckMine();
    for_loop_ = 0;
    return std::exchange(items_, {});
  }

  // Ends a round. The next round begins no later than `wake_at`, a time of SteadyClock.
  void Finish(Instant wake_at) {
    const std::lock_guard lock(mu_);
    CheckMine();
    wake_at_ = wake_at;
    EndRound();
  }

  // Called by the event loop before it sleeps. Returns the time at which it must call TakeIfDue(),
  // or Instant::max() if it need not.
  [[nodiscard]] Instant Watch() {
    const std::lock_guard lock(mu_);
    watch_back_at_ = state_ == State::kFree ? wake_at_ : Instant::max();
    return watch_back_at_;
  }

  // Begins a round if a timer is due and no round is running. If true, the caller must run it.
  [[nodiscard]] bool TakeIfDue() {
    const std::lock_guard lock(mu_);
    if (closed_ || state_ != State::kFree || !IsTime()) return false;
    BeginRound();
    return true;
  }

  // Begins a round without taking any items yet, so that the events added until HasGathered() are
  // handled together. Returns false if the mailbox is closed or a round is running or pending.
  [[nodiscard]] bool Gather() {
    const std::lock_guard lock(mu_);
    for_loop_ = 0;  // If this round does not take them, the shard's thread has to.
    if (closed_ || state_ != State::kFree) return false;
    BeginRound();
    return true;
  }

  // Call after Gather(). Returns true if there is work, and the caller must run the round.
  // Otherwise ends the round.
  [[nodiscard]] bool HasGathered() {
    const std::lock_guard lock(mu_);
    CheckMine();
    if (!items_.empty() || IsTime()) return true;
    EndRound();
    return false;
  }

  // The event loop has stopped running timers; the shard's thread takes them over.
  void Unwatch() {
    const std::lock_guard lock(mu_);
    watch_back_at_ = Instant::max();
    if (std::exchange(for_loop_, 0) > 0 && state_ == State::kFree) state_ = State::kHanded;
    changed_.notify_all();
  }

  // Blocks the shard's thread until it must run a round. Returns false once the mailbox is closed.
  [[nodiscard]] bool AwaitRound() {
    std::unique_lock lock(mu_);
    while (!closed_ && !IsShardThreadsRound()) {
      asleep_until_ = IsShardThreadsTime() ? wake_at_ : Instant::max();
      if (asleep_until_ == Instant::max()) {
        changed_.wait(lock);
      } else {
        changed_.wait_until(lock, TimePoint(asleep_until_.time_since_epoch()));
      }
    }
    asleep_until_ = Instant::min();
    if (closed_) return false;
    BeginRound();
    return true;
  }

  // Refuses further items and rounds, and waits for the running round to end. Must not be called in
  // a round.
  void Close() {
    std::unique_lock lock(mu_);
    KVD_CHECK(!IsMineLocked(), "a round does not wait for its own end");
    closed_ = true;
    changed_.notify_all();
    changed_.wait(lock, [this] { return state_ != State::kRunning; });
    items_.clear();
  }

 private:
  using TimePoint = std::chrono::steady_clock::time_point;

  // In state kHanded no round is running, and only the shard's own thread may begin the next one.
  enum class State { kFree, kRunning, kHanded };

  [[nodiscard]] bool Refuses(bool always) const {
    return closed_ || (!always && items_.size() >= capacity_);
  }

  void BeginRound() {
    state_ = State::kRunning;
    runner_ = std::this_thread::get_id();
  }

  [[nodiscard]] bool IsMineLocked() const {
    return state_ == State::kRunning && runner_ == std::this_thread::get_id();
  }

  void CheckMine() const {
    KVD_CHECK(IsMineLocked(), "only the thread that runs the round works on the shard");
  }

  void EndRound() {
    state_ = items_.size() == for_loop_ ? State::kFree : State::kHanded;
    const bool too_late = wake_at_ < asleep_until_ && wake_at_ < watch_back_at_;
    if (closed_ || state_ == State::kHanded || too_late) changed_.notify_all();
  }

  [[nodiscard]] bool IsTime() const {
    return TimePoint(wake_at_.time_since_epoch()) <= std::chrono::steady_clock::now();
  }

  [[nodiscard]] bool IsShardThreadsTime() const {
    return state_ == State::kFree && wake_at_ < watch_back_at_;
  }

  [[nodiscard]] bool IsShardThreadsRound() const {
    return state_ == State::kHanded || (IsShardThreadsTime() && IsTime());
  }

  const size_t capacity_;
  std::mutex mu_;
  std::condition_variable changed_;
  std::vector<T> items_;
  size_t for_loop_ = 0;  // How many of `items_` wait for the event loop, which is being woken.
  State state_ = State::kHanded;
  std::thread::id runner_;
  Instant wake_at_ = Instant::max();
  Instant asleep_until_ = Instant::min();  // When the shard's thread will wake up; min() if awake.
  Instant watch_back_at_ = Instant::max();
  bool closed_ = false;
};

}  // namespace kvd::runtime

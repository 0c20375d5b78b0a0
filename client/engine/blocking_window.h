// A SendWindow for unary calls, in which each write waits on its own thread.
//
// Threading: thread-safe, by one lock. delay() does not take it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>

#include "client/engine/send_window.h"

namespace kvd::client {

class BlockingWindow {
 public:
  // Blocks until the write is admitted, and returns the tag that it was given. Returns nullopt at
  // its deadline or after a cancellation.
  [[nodiscard]] std::optional<uint64_t> Enter(SendWindow::Write write, const std::stop_token& stop);

  // As those of SendWindow.
  void Leave(uint64_t tag, SendWindow::Feedback feedback);
  [[nodiscard]] Duration delay() const { return delay_; }

 private:
  void AdmitLocked();

  std::mutex mu_;
  SendWindow window_;
  uint64_t last_tag_ = 0;
  std::map<uint64_t, std::condition_variable_any*> waiting_;  // By tag.
  std::atomic<Duration> delay_{Duration::zero()};
};

}  // namespace kvd::client

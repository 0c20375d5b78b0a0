#include "client/engine/blocking_window.h"

#include <chrono>

namespace kvd::client {

std::optional<uint64_t> BlockingWindow::Enter(SendWindow::Write write,
                                              const std::stop_token& stop) {
  std::condition_variable_any wake;
  std::unique_lock lock(mu_);
  write.tag = ++last_tag_;
  if (!window_.Enter(write, std::chrono::steady_clock::now())) waiting_.emplace(write.tag, &wake);
  AdmitLocked();
  const auto is_admitted = [&] { return !waiting_.contains(write.tag); };
  if (wake.wait_until(lock, stop, write.deadline, is_admitted)) return write.tag;
  waiting_.erase(write.tag);
  window_.Leave(write.tag, SendWindow::Feedback::kNone, std::chrono::steady_clock::now());
  AdmitLocked();
  return std::nullopt;
}

void BlockingWindow::Leave(uint64_t tag, SendWindow::Feedback feedback) {
  const std::lock_guard lock(mu_);
  window_.Leave(tag, feedback, std::chrono::steady_clock::now());
  AdmitLocked();
}

void BlockingWindow::AdmitLocked() {
  while (const auto tag = window_.AdmitNext(std::chrono::steady_clock::now())) {
    waiting_.at(*tag)->notify_one();
    waiting_.erase(*tag);
  }
  delay_ = window_.delay();
}

}  // namespace kvd::client

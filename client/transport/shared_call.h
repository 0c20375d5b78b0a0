// A blocking call whose operation travels on the shared streams. Their thread hands over
// the attempts and the end, so Options::on_attempt runs on the caller's thread, as for a unary
// call.
//
// Threading: thread-safe. Both threads own the object, because a caller may return before the
// method that has woken it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "client/attempt.h"
#include "client/result.h"
#include "client/transport/attempt_trace.h"

namespace kvd::client {

template <typename Answer>
class SharedCall {
 public:
  void OnAttempt(AttemptInfo attempt) {
    Update([&] { attempts_.push_back(std::move(attempt)); });
  }
  void OnResult(Result<Answer> result) {
    Update([&] { result_.emplace(std::move(result)); });
  }

  // Reports the attempts to the hook of `options` until the result is there.
  [[nodiscard]] Result<Answer> Await(const Options& options) {
    std::unique_lock lock(mu_);
    while (true) {
      changed_.wait(lock, [this] { return result_ || !attempts_.empty(); });
      if (attempts_.empty()) return *std::move(result_);
      const std::vector<AttemptInfo> attempts = std::exchange(attempts_, {});
      lock.unlock();
      for (const AttemptInfo& attempt : attempts) AttemptTrace::CallHook(options, attempt);
      lock.lock();
    }
  }

 private:
  void Update(const auto& change) {
    {
      const std::lock_guard lock(mu_);
      change();
    }
    changed_.notify_one();  // Under the lock, the caller would wake only to wait for the lock.
  }

  std::mutex mu_;
  std::condition_variable changed_;
  std::vector<AttemptInfo> attempts_;
  std::optional<Result<Answer>> result_;
};

}  // namespace kvd::client

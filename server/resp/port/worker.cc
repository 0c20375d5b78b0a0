#include "server/resp/port/worker.h"

#include <utility>

#include "server/runtime/thread_name.h"

namespace kvd::resp {

void Worker::Post(uint64_t user, absl::AnyInvocable<void()> job) {
  if (!thread_.joinable()) {
    thread_ = std::thread([this] {
      runtime::NameThread("kvd-resp-work");
      while (auto next = AwaitJob()) next();
    });
  }
  const absl::MutexLock lock(&mu_);
  jobs_[user].push_back(std::move(job));
}

void Worker::Stop() {
  {
    const absl::MutexLock lock(&mu_);
    is_stopped_ = true;
  }
  if (thread_.joinable()) thread_.join();
}

absl::AnyInvocable<void()> Worker::AwaitJob() {
  const absl::MutexLock lock(&mu_, absl::Condition(this, &Worker::HasNewsLocked));
  if (is_stopped_) return nullptr;
  auto next = jobs_.upper_bound(last_user_);
  if (next == jobs_.end()) next = jobs_.begin();
  auto& [user, queue] = *next;
  last_user_ = user;
  absl::AnyInvocable<void()> job = std::move(queue.front());
  queue.pop_front();
  if (queue.empty()) jobs_.erase(next);
  return job;
}

}  // namespace kvd::resp

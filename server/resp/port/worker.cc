#include "server/resp/port/worker.h"

#include <utility>

#include "server/runtime/thread_name.h"

namespace kvd::resp {

void Worker::Post(absl::AnyInvocable<void()> job) {
  if (!thread_.joinable()) {
    thread_ = std::thread([this] {
      runtime::NameThread("kvd-resp-work");
      while (auto next = AwaitJob()) next();
    });
  }
  const absl::MutexLock lock(&mu_);
  jobs_.push_back(std::move(job));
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
  absl::AnyInvocable<void()> job = std::move(jobs_.front());
  jobs_.pop_front();
  return job;
}

}  // namespace kvd::resp

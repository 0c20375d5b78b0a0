#include "server/resp/tasks/memory_pool.h"

#include <utility>

namespace kvd::resp {

bool MemoryPool::TryGrow(Share& share, uint64_t bytes) {
  if (bytes <= share.bytes) return true;
  return (waiting_.empty() || outside_ == &share) && Grant(share, bytes);
}

void MemoryPool::Grow(Share& share, uint64_t bytes, absl::AnyInvocable<void()> granted) {
  if (TryGrow(share, bytes)) return granted();
  waiting_.push_back({&share, bytes, std::move(granted)});
}

void MemoryPool::Release(Share& share) {
  if (share.bytes == 0) return;
  bytes_ -= std::exchange(share.bytes, 0);
  if (outside_ == &share) outside_ = nullptr;
  while (!waiting_.empty() && Grant(*waiting_.front().share, waiting_.front().bytes)) {
    backend_.After(Duration::zero(), std::move(waiting_.front().granted));
    waiting_.pop_front();
  }
}

void MemoryPool::StopWaiting(const Share& share) {
  std::erase_if(waiting_, [&](const Waiter& waiter) { return waiter.share == &share; });
}

bool MemoryPool::Grant(Share& share, uint64_t bytes) {
  const uint64_t capacity = backend_.settings().limits.max_inflight_bytes / 8;
  const uint64_t total = bytes_ - share.bytes + bytes;
  if (outside_ == nullptr) {
    if (total > capacity) outside_ = &share;
  } else if (outside_ != &share && total - outside_->bytes > capacity) {
    return false;
  }
  bytes_ = total;
  share.bytes = bytes;
  return true;
}

}  // namespace kvd::resp

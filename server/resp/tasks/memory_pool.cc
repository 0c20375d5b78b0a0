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

bool MemoryPool::TryAdopt(Share& share, MemoryPool& from) {
  const uint64_t bytes = share.bytes;
  if (bytes == 0) return true;
  if (outside_ == nullptr) {
    if (bytes_ + bytes > eighths_ * eighth()) outside_ = &share;
  } else if (bytes_ - outside_->bytes + bytes > (eighths_ + 1) * eighth()) {
    return false;
  }
  from.Release(share);
  share.bytes = bytes;
  bytes_ += bytes;
  return true;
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
  const uint64_t capacity = eighths_ * eighth();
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

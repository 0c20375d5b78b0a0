#include "server/runtime/flush_schedule.h"

#include <algorithm>

namespace kvd::runtime {

uint64_t FlushSchedule::FlushBy(Instant deadline) {
  const std::lock_guard lock(mu_);
  flush_at_ = std::min(flush_at_, deadline);
  return begun_ + 1;
}

void FlushSchedule::TruncateBy(Instant deadline) {
  const std::lock_guard lock(mu_);
  truncate_at_ = std::min(truncate_at_, deadline);
}

FlushSchedule::Next FlushSchedule::Poll(uint64_t applied_bytes, Instant now) {
  const std::lock_guard lock(mu_);
  unflushed_bytes_ += applied_bytes;
  if (is_flushing_) return {};
  const bool truncates = now >= truncate_at_ || unflushed_bytes_ >= every_.bytes;
  if (!truncates && now < flush_at_) return {.poll_at = std::min(truncate_at_, flush_at_)};
  if (truncates) truncate_at_ = now + every_.interval;
  flush_at_ = Instant::max();
  unflushed_bytes_ = 0;
  is_flushing_ = true;
  return {.flush = Flush{++begun_, truncates}};
}

void FlushSchedule::OnFlushed() {
  const std::lock_guard lock(mu_);
  is_flushing_ = false;
}

}  // namespace kvd::runtime

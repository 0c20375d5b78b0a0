#include "server/runtime/disk_meter.h"

#include <algorithm>

namespace kvd::runtime {

void DiskMeter::SetTotals(uint32_t shard, const partition::StateTotals& totals) {
  const std::lock_guard lock(mu_);
  totals_[shard] = totals;
}

void DiskMeter::MeasureIfDue(Instant now) {
  std::unique_lock lock(mu_);
  if (is_measuring_ || (now < measure_at_ && unmeasured_bytes_ < measure_after_)) return;
  is_measuring_ = true;
  measure_at_ = now + kInterval;
  unmeasured_bytes_ = 0;
  partition::StateTotals sum;
  for (const auto& [shard, totals] : totals_) sum += totals;
  lock.unlock();
  const topology::Disk disk = measure_(sum).disk;
  lock.lock();
  measure_after_ = std::max((disk.capacity_bytes - disk.used_bytes) / 32, kLeastStep);
  is_measuring_ = false;
}

}  // namespace kvd::runtime

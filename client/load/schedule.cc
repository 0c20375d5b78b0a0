#include "client/load/schedule.h"

#include "common/check.h"

namespace kvd::load {
namespace {

constexpr uint64_t kSecond = 1'000'000'000;

}  // namespace

Schedule::Schedule(std::optional<uint64_t> per_second) : per_second_(per_second) {
  KVD_CHECK(!per_second || (*per_second >= 1 && *per_second <= kMaxPerSecond),
            "a rate that can be kept");
}

// Seconds and remainder are computed separately, to avoid overflow and accumulated rounding errors.
Duration Schedule::DueAt(uint64_t number, Duration now) const {
  if (!per_second_) return now;
  return Duration(number / *per_second_ * kSecond + number % *per_second_ * kSecond / *per_second_);
}

uint64_t Schedule::DueBefore(Duration end) const {
  if (!per_second_ || end <= Duration::zero()) return 0;
  // Operation n is due at n / rate, so ceil(end * rate) operations are due before `end`.
  const auto ns = static_cast<uint64_t>(end.count());
  return ns / kSecond * *per_second_ + (ns % kSecond * *per_second_ + kSecond - 1) / kSecond;
}

}  // namespace kvd::load

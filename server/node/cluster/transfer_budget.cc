#include "server/node/cluster/transfer_budget.h"

#include <algorithm>
#include <chrono>

namespace kvd::node {
namespace {

constexpr Duration kSavedUp = std::chrono::seconds(1);

// The cap on the transfer rate, which avoids overflow. Higher rates are effectively unlimited.
constexpr uint64_t kMostBytesPerSecond = 1ULL << 40U;

}  // namespace

uint64_t TransferBudget::At(Instant now, uint32_t receivers) {
  const auto rate = static_cast<int64_t>(
      std::clamp<uint64_t>(bytes_per_second_, 1, kMostBytesPerSecond) * receivers);
  const Duration since = counted_at_ == Instant::min() ? kSavedUp : now - counted_at_;
  const int64_t gained = rate * (std::min(since, kSavedUp) / std::chrono::milliseconds(1)) / 1000;
  if (gained > 0) counted_at_ = now;
  left_ = std::min(left_ + gained, rate);
  return left_ > 0 ? static_cast<uint64_t>(left_) : 0;
}

}  // namespace kvd::node

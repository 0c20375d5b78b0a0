#include "server/rpc/transport/flood_meter.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace kvd::rpc {

// Below the quota, which would also cancel the calls of other clients.
void FloodMeter::SetMaxInflightBytes(uint64_t bytes) {
  limit_ = std::max<uint64_t>(bytes / 2, 24U << 20U);
}

void FloodMeter::OnRead(uint64_t bytes, Instant now) {
  constexpr uint64_t kLeakPerMs = 32U << 10U;
  const auto passed =
      std::min<Duration>(now - std::exchange(read_at_, now), std::chrono::seconds(1));
  const uint64_t gone =
      delivered_.exchange(0) + kLeakPerMs * static_cast<uint64_t>(Milliseconds(passed));
  backlog_ = std::min(backlog_, limit_.load()) + bytes;  // An excess was left to the quota.
  backlog_ -= std::min(backlog_, gone);
}

bool FloodMeter::Sheds(uint64_t bytes) {
  constexpr uint64_t kModestBytes = 8U << 20U;
  if (backlog_ <= limit_ || bytes <= kModestBytes) return false;
  backlog_ -= std::min(backlog_, bytes);
  return true;
}

}  // namespace kvd::rpc

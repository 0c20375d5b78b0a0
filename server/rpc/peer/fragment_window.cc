#include "server/rpc/peer/fragment_window.h"

#include <algorithm>
#include <chrono>

namespace kvd::rpc {

uint64_t FragmentWindow::NextSize(Instant now) {
  constexpr uint64_t kLargestFragment = 64U << 10U;
  constexpr Duration kIdle = std::chrono::seconds(5);
  constexpr uint64_t kKeptBytesPerMillisecond = 12'500;  // 100 Mbit/s.
  // An idle link may have become slow. A long one keeps more of its window, because it would need
  // many long round trips to grow it again.
  if (in_flight_.empty() && base_ && now >= received_at_ + kIdle) {
    const uint64_t kept = kKeptBytesPerMillisecond * static_cast<uint64_t>(Milliseconds(*base_));
    bytes_ = std::clamp(kept, kMinBytes, bytes_);
  }
  const uint64_t size = std::min(bytes_ / 4, kLargestFragment);
  return in_flight_bytes_ + size <= bytes_ ? size : 0;
}

void FragmentWindow::OnSent(uint64_t bytes, Instant now) {
  in_flight_.push_back({bytes, now});
  in_flight_bytes_ += bytes;
}

void FragmentWindow::OnReceipt(uint64_t count, Instant now) {
  Sent received;
  for (; received_ < count && !in_flight_.empty(); ++received_) {
    received = {received.bytes + in_flight_.front().bytes, in_flight_.front().at};
    in_flight_.pop_front();
  }
  if (received.bytes == 0) return;
  const Duration round_trip = now - received.at;
  // A delay that remains with a small window has another cause than these fragments, such as a
  // longer route or a busy machine. It must not keep the window small for ever.
  if (base_ && bytes_ < kMinBytes * 3 / 2) *base_ += std::min(round_trip, now - received_at_) / 50;
  base_ = std::min(base_.value_or(round_trip), round_trip);
  Adapt(received.bytes, *base_, round_trip - *base_);
  in_flight_bytes_ -= received.bytes;
  received_at_ = now;
}

void FragmentWindow::Adapt(uint64_t received_bytes, Duration base, Duration queued) {
  using Seconds = std::chrono::duration<double>;
  constexpr Duration kToleratedQueue = std::chrono::milliseconds(100);
  constexpr Duration kFarAway = std::chrono::milliseconds(20);
  constexpr double kMaxBytes = 16U << 20U;
  // The share by which the window changes in one round trip.
  double change = std::max(1 - Seconds(queued) / Seconds(kToleratedQueue), -0.5);
  if (change > 0) {
    if (2 * in_flight_bytes_ < bytes_) return;  // A window that is not used proves nothing.
    // A rate limiter lets a first burst pass at full speed, so growth is no faster than it must be.
    change *= std::clamp(Seconds(base) / Seconds(kFarAway), 0.25, 1.0);
  }
  const double next = static_cast<double>(bytes_) + change * static_cast<double>(received_bytes);
  bytes_ = static_cast<uint64_t>(std::clamp(next, double{kMinBytes}, kMaxBytes));
}

}  // namespace kvd::rpc

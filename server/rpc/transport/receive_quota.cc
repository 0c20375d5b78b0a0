#include "server/rpc/transport/receive_quota.h"

#include <algorithm>

namespace kvd::rpc {

void ReceiveQuota::SetMaxInflightBytes(uint64_t bytes) {
  max_inflight_bytes_ = bytes;
  Resize();
}

void ReceiveQuota::SetConnections(uint64_t open) {
  connections_ = open;
  Resize();
}

void ReceiveQuota::OnWatchOpened() {
  ++watches_;
  Resize();
}

void ReceiveQuota::OnWatchClosed() {
  --watches_;
  Resize();
}

void ReceiveQuota::Resize() {
  constexpr uint64_t kMinBytes = 32U << 20U;  // A few of the largest requests.
  constexpr uint64_t kBytesPerConnection = 48U << 10U;
  constexpr uint64_t kBytesPerWatch = 16U << 10U;
  quota_.Resize(std::max(kMinBytes, max_inflight_bytes_) + connections_ * kBytesPerConnection +
                watches_ * kBytesPerWatch);
}

}  // namespace kvd::rpc

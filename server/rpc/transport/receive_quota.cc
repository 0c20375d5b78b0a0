#include "server/rpc/transport/receive_quota.h"

#include <algorithm>

#include "server/rpc/transport/decompression.h"

namespace kvd::rpc {

void ReceiveQuota::SetMaxInflightBytes(uint64_t bytes) {
  constexpr uint64_t kMinBytes = 32U << 20U;  // A few of the largest requests.
  max_inflight_bytes_ = std::max(kMinBytes, bytes);
  SetDecompressionBudget(max_inflight_bytes_);  // gRPC's quota counts only the compressed bytes.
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
  constexpr uint64_t kBytesPerConnection = 48U << 10U;
  constexpr uint64_t kBytesPerWatch = 16U << 10U;
  quota_.Resize(max_inflight_bytes_ + connections_ * kBytesPerConnection +
                watches_ * kBytesPerWatch);
}

}  // namespace kvd::rpc

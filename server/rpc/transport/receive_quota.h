// Limits the memory in which gRPC buffers the requests of clients. gRPC reads a whole request
// before kvd can refuse it, and reads those of all calls at once.
//
// This is a last defence. Beyond the quota gRPC closes idle connections, and then cancels random
// calls with RESOURCE_EXHAUSTED, also watches and writes that are committed. gRPC counts open
// connections and calls too, so the quota grows with connections and watches.
//
// Threading: confined to the first event loop, once that runs.
#pragma once

#include <grpcpp/resource_quota.h>

#include <cstdint>

namespace kvd::rpc {

class ReceiveQuota {
 public:
  explicit ReceiveQuota(uint64_t max_inflight_bytes) { SetMaxInflightBytes(max_inflight_bytes); }

  void SetMaxInflightBytes(uint64_t bytes);
  void SetConnections(uint64_t open);
  void OnWatchOpened();
  void OnWatchClosed();

  [[nodiscard]] const grpc::ResourceQuota& quota() const { return quota_; }

 private:
  void Resize();

  grpc::ResourceQuota quota_{"clients"};
  uint64_t max_inflight_bytes_ = 0;
  uint64_t connections_ = 0;
  uint64_t watches_ = 0;
};

}  // namespace kvd::rpc

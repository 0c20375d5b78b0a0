// Estimates the backlog of requests in gRPC: the bytes that it has read from the sockets of
// clients, less those that it has delivered as whole messages.
//
// gRPC enforces its quota (receive_quota.h) only between reads. Clients that send as fast as it
// reads can exceed the quota many times, so their connections have to be closed from outside.
//
// Headers and cancelled calls are never delivered, so the estimate leaks at a fixed rate. A backlog
// that grows more slowly is left to the quota.
//
// Pure. Threading: SetMaxInflightBytes() and OnDelivered() on any thread, the rest on one.
#pragma once

#include <atomic>
#include <cstdint>

#include "common/clock.h"

namespace kvd::rpc {

class FloodMeter {
 public:
  explicit FloodMeter(uint64_t max_inflight_bytes) { SetMaxInflightBytes(max_inflight_bytes); }

  void SetMaxInflightBytes(uint64_t bytes);

  // Reports one message. It allows for a call's headers, which on a large node outgrow the leak.
  void OnDelivered(uint64_t bytes) {
    constexpr uint64_t kHeaderBytes = 256;
    delivered_.fetch_add(bytes + kHeaderBytes, std::memory_order_relaxed);
  }

  // Adds what gRPC has read since the last call.
  void OnRead(uint64_t bytes, Instant now);

  // Whether to close a connection that has sent `bytes` since there last was no backlog. If so,
  // they count as freed. Ask for the connection that has sent most.
  [[nodiscard]] bool Sheds(uint64_t bytes);

  [[nodiscard]] bool has_backlog() const { return backlog_ > 0; }

 private:
  std::atomic<uint64_t> limit_ = 0;
  std::atomic<uint64_t> delivered_ = 0;  // Since `read_at_`.
  uint64_t backlog_ = 0;
  Instant read_at_{};
};

}  // namespace kvd::rpc

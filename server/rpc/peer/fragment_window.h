// Decides how many bytes of fragments (multiplexer.h) a link may have in flight.
//
// A heartbeat cannot overtake what was written to the socket before it, and the buffers of sockets
// and routers can hold several seconds of a slow link. The window keeps that queue short. It grows
// while receipts come about as quickly as they can, and shrinks when they show that fragments have
// waited (as in LEDBAT, RFC 6817).
//
// Pure: the caller passes the time. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "common/clock.h"

namespace kvd::rpc {

class FragmentWindow {
 public:
  // Returns the largest size of a fragment that is sent now, or 0 if the window is full.
  [[nodiscard]] uint64_t NextSize(Instant now);

  void OnSent(uint64_t bytes, Instant now);

  // Records that the peer has received the first `count` fragments of this link.
  void OnReceipt(uint64_t count, Instant now);

 private:
  static constexpr uint64_t kMinBytes = 32U << 10U;

  struct Sent {
    uint64_t bytes = 0;
    Instant at;
  };

  void Adapt(uint64_t received_bytes, Duration base, Duration queued);

  uint64_t bytes_ = kMinBytes;
  std::deque<Sent> in_flight_;
  uint64_t in_flight_bytes_ = 0;
  uint64_t received_ = 0;  // How many fragments have a receipt.
  Instant received_at_;
  std::optional<Duration> base_;  // The round trip of a fragment that meets no queue.
};

}  // namespace kvd::rpc

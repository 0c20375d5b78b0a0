// Decides whether a client is slow in sending its present request, or the requests of its MULTI.
// Only the time counts in which the node has waited for the client, and not the time in which the
// client has waited for the node.
//
// Pure. Threading: confined to its connection.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/clock.h"

namespace kvd::resp {

class UploadPace {
 public:
  // Says whether the node waits for further bytes of the request from `now` on.
  void Update(bool is_listening, Instant now) {
    if (listening_since_) waited_ += now - *listening_since_;
    listening_since_ = is_listening ? std::optional(now) : std::nullopt;
  }

  // The allowance lets a quick client open its TCP window, or lose a packet.
  [[nodiscard]] bool IsSlow(uint64_t arrived_bytes) const {
    constexpr Duration kAllowance = std::chrono::milliseconds(250);
    constexpr uint64_t kBytesPerMillisecond = uint64_t{8} << 10U;
    const auto due = static_cast<int64_t>(arrived_bytes / kBytesPerMillisecond);
    return waited_ > kAllowance + std::chrono::milliseconds(due);
  }

 private:
  Duration waited_ = {};
  std::optional<Instant> listening_since_;
};

}  // namespace kvd::resp

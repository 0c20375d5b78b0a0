// Decides which operations a node takes on: those that are well formed and within the limits, while
// it serves and has memory for them.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/clock.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/topology/founding.h"

namespace kvd::node {

// What may change while the node runs.
struct RequestLimits {
  uint64_t max_key_bytes = 4096;
  uint64_t max_value_bytes = 1U << 20U;
  uint64_t max_inflight_bytes = 256U << 20U;  // Dealt among shards; each lets one alone in.
  Duration request_default = std::chrono::seconds(2);
  Duration request_max = std::chrono::seconds(30);

  // Operations that take at least this long are told in the log; 0: none is.
  Duration slow = std::chrono::milliseconds(500);
};

class Admission {
 public:
  Admission(const RequestLimits& limits, const Context& context, const topology::Founding& founding)
      : limits_(limits), context_(context), founding_(founding) {}

  void SetLimits(const RequestLimits& limits) { limits_ = limits; }
  [[nodiscard]] const RequestLimits& limits() const { return limits_; }

  // From now on every operation is refused: the node stops, or is no member any more.
  void Close() { is_open_ = false; }

  // Why the operation is not taken on; nullopt: it is. `in_flight`: bytes of all accepted
  // operations.
  [[nodiscard]] std::optional<Refusal> Refuse(const Operation& operation, uint64_t in_flight) const;

  // Likewise, of what a peer forwards.
  [[nodiscard]] std::optional<Refusal> Refuse(NodeId peer, const Forward& forward,
                                              uint64_t in_flight) const;

 private:
  [[nodiscard]] std::optional<Refusal> RefuseSizes(const Operation& operation) const;

  RequestLimits limits_;
  const Context& context_;
  const topology::Founding& founding_;
  bool is_open_ = true;
};

}  // namespace kvd::node

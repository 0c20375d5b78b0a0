// Converts deadlines for gRPC. They use the monotonic clock, so wall clock jumps do not move them.
//
// Pure. Threading: no shared state.
#pragma once

#include <grpc/support/time.h>

#include <chrono>

#include "client/net/resolve.h"

namespace kvd::client {

inline gpr_timespec ToGrpc(Deadline deadline) {
  if (deadline == Deadline::max()) return gpr_inf_future(GPR_CLOCK_MONOTONIC);
  const auto left = deadline - std::chrono::steady_clock::now();
  const auto nanoseconds = std::chrono::duration_cast<std::chrono::nanoseconds>(left).count();
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(nanoseconds, GPR_TIMESPAN));
}

}  // namespace kvd::client

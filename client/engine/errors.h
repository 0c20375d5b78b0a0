// Says what the error of an attempt shows about the node and the connection.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>

#include "client/error.h"

namespace kvd::client {

// The key of Error::metadata for WasShed().
inline constexpr const char* kShed = "shed";

// Whether the node has refused because it cannot serve for the time being, though others may.
[[nodiscard]] inline bool IsOutOfService(const Error& error) {
  return error.reason == Reason::kNoMajority || error.reason == Reason::kNodeDraining ||
         error.reason == Reason::kNodeJoining || error.reason == Reason::kNotOwner;
}

// Whether the node's gRPC has cancelled the call to free memory. A write may have been applied.
[[nodiscard]] inline bool WasShed(const Error& error) {
  return error.metadata.contains(kShed);
}

// Whether the connection has ended, or a proxy has reset the call.
[[nodiscard]] inline bool IsBrokenConnection(const Error& error) {
  return !error.reason && !error.timed_out && !WasShed(error) &&
         (error.kind == ErrorKind::kUnreachable || error.kind == ErrorKind::kOutcomeUnknown);
}

// The error of an attempt that got no response in time. `may_be_applied`: it is a sent write.
[[nodiscard]] inline Error NoAnswerFrom(const std::string& endpoint, bool may_be_applied) {
  return {.kind = may_be_applied ? ErrorKind::kOutcomeUnknown : ErrorKind::kTimedOut,
          .message = "no answer from " + endpoint,
          .endpoint = endpoint,
          .timed_out = true};
}

}  // namespace kvd::client

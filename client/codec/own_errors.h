// Errors that the client library detects itself, as opposed to errors that a node returns.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "client/error.h"

namespace kvd::client {

[[nodiscard]] inline Error BadRequest(std::string message) {
  return {.kind = ErrorKind::kBadRequest, .message = std::move(message)};
}

[[nodiscard]] inline Error StaleAndAtomic() {
  return BadRequest("a stale read cannot be atomic; leave out one of the two options");
}

// The error for an inconsistent response. `what` names its content, such as "a ring" or "a job".
[[nodiscard]] inline Error Nonsense(std::string_view what, const std::string& endpoint) {
  return {.kind = ErrorKind::kFault,
          .message = endpoint + " answered " + std::string(what) + " that contradicts itself",
          .endpoint = endpoint};
}

}  // namespace kvd::client

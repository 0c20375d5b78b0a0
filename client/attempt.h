// What Options::on_attempt learns about one attempt of an operation on keys, for traces and
// metrics. An attempt needs a connection, so an endpoint that cannot be reached causes none.
//
// Threading: no shared state.
#pragma once

#include <any>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "client/error.h"
#include "common/clock.h"

namespace kvd::client {

struct AttemptInfo {
  // One of the literals get, put, delete, increment, touch, batch, transact, read, scan, append,
  // events, trim, edit and draft.
  std::string_view operation;
  std::string endpoint;
  int number = 0;  // Among the attempts of the operation, from 1.
  std::chrono::system_clock::time_point began;
  Duration took{};
  std::optional<Error> error;  // nullopt: the node has answered. The message may name a key.
  std::any context;            // What Options::attempt_context has returned for the operation.
};

}  // namespace kvd::client

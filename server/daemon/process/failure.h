// Why kvd cannot start or continue: a message for a person, and an exit code for a script.
#pragma once

#include <string>
#include <utility>
#include <variant>

#include "common/status.h"
#include "server/daemon/process/exit_code.h"

namespace kvd::daemon {

struct ExitError {
  ExitCode code = kInternal;
  std::string message;  // May have several lines, when a file has several mistakes.
};

template <typename T>
using OrFailure = std::variant<T, ExitError>;

// Maps an error from the data directory, the log or the store to an exit code.
[[nodiscard]] inline ExitError StorageFailure(const Status& status) {
  const auto code = [&] {
    switch (status.code()) {
      case StatusCode::kUnavailable:
        return kLocked;
      case StatusCode::kFailedPrecondition:
        return kConfiguration;
      case StatusCode::kDataLoss:
        return kDataDamaged;
      case StatusCode::kPermissionDenied:
        return kCannotCreate;
      default:
        return kIoError;
    }
  }();
  return {code, Message(status)};
}

}  // namespace kvd::daemon

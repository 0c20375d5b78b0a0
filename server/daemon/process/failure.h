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

// Like KVD_ASSIGN_OR_RETURN, for an OrFailure.
// NOLINTBEGIN(bugprone-macro-parentheses): a declaration cannot stand in parentheses.
#define KVD_ASSIGN_OR_FAIL(declaration, ...) \
  KVD_ASSIGN_OR_FAIL_INNER(KVD_STATUS_CONCAT(kvd_or_, __LINE__), declaration, (__VA_ARGS__))
#define KVD_ASSIGN_OR_FAIL_INNER(result, declaration, expression) \
  auto result = expression;                                       \
  if (result.index() != 0) return std::get<1>(std::move(result)); \
  declaration = std::get<0>(std::move(result))
// NOLINTEND(bugprone-macro-parentheses)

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

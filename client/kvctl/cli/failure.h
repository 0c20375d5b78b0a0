// The one error type of kvctl, and its form on standard error.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "client/client.h"
#include "client/error.h"
#include "client/kvctl/cli/exit_code.h"
#include "common/status.h"

namespace kvd::kvctl {

struct Failure {
  ExitCode exit_code = ExitCode::kError;
  std::string reason{};   // "VALUE_TOO_LARGE", "NOT_FOUND"; stable. Empty: nothing is printed.
  std::string message{};  // One sentence.
  std::map<std::string, std::string> metadata{};
};

[[nodiscard]] Failure UsageFailure(std::string message);
[[nodiscard]] Failure FromError(const client::Error& error);
[[nodiscard]] Failure LocalFailure(const Status& status);
[[nodiscard]] Failure NotFound(std::string_view key);

[[nodiscard]] Failure WithSuffix(Failure failure, std::string_view suffix);

// Adds the script's line number to message and metadata. Line 0 means that there is no script.
[[nodiscard]] Failure InScript(Failure failure, uint64_t line);

// --timeout ended a command that has no time limit by default.
[[nodiscard]] Failure NotDoneInTime();

// Says which condition of `wanted` does not hold for a key at version `actual`; 0 is "absent".
// `done` is what did not happen: "written".
[[nodiscard]] Failure NotWritten(std::string_view done, std::string_view key,
                                 const client::WriteOptions& wanted, Version actual);

// "kvctl: ..." and a newline, control characters escaped; the prefix red if `colour`.
[[nodiscard]] std::string FailureText(const Failure& failure, bool colour);

// {"error":{"reason":...,"message":...,"exit_code":...}} and a newline; metadata become fields,
// numbers where they are numbers.
[[nodiscard]] std::string FailureJson(const Failure& failure);

// {"warning":{"reason":...,"message":...}} and a newline.
[[nodiscard]] std::string WarningJson(std::string_view reason, std::string_view message);

}  // namespace kvd::kvctl

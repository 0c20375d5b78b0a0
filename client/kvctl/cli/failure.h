// The one error type of kvctl, and its form on standard error.
//
// Pure. Threading: no shared state.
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
  std::string reason{};   // A stable error name, such as "NOT_FOUND". Empty: print nothing.
  std::string message{};  // What went wrong, in one sentence.
  std::map<std::string, std::string> metadata{};
};

[[nodiscard]] Failure UsageFailure(std::string message);
[[nodiscard]] Failure FromError(const client::Error& error);
// A failure that kvctl finds itself, with the name and the exit code of a node's refusal.
[[nodiscard]] Failure FromReason(Reason reason, std::string message,
                                 std::map<std::string, std::string> metadata = {});
[[nodiscard]] Failure LocalFailure(const Status& status);
[[nodiscard]] Failure NotFoundFailure(std::string message);
[[nodiscard]] Failure NotFound(std::string_view key);
[[nodiscard]] Failure ValueTooLarge(std::string_view what, std::string_view size);

// Whether `failure` was made from a refusal with this reason.
[[nodiscard]] bool HasReason(const Failure& failure, Reason reason);

[[nodiscard]] Failure WithPrefix(std::string_view prefix, Failure failure);
[[nodiscard]] Failure WithSuffix(Failure failure, std::string_view suffix);

// Adds to the failure the line of the `kvctl shell` script that caused it. Line 0: no script.
[[nodiscard]] Failure InScript(Failure failure, uint64_t line);

// The failure of a command that has no time limit by default, but was ended by --timeout.
[[nodiscard]] Failure NotDoneInTime(std::string message = "not done within --timeout");

// The failure of a conditional write. It says which condition in `wanted` does not hold. `actual`
// is the key's version, 0 if the key is absent. `done` is the word that follows "not" in the
// message, such as "written" or "deleted".
[[nodiscard]] Failure NotWritten(std::string_view done, std::string_view key,
                                 const client::WriteOptions& wanted, Version actual);

// Formats a failure as the line "kvctl: MESSAGE", control characters escaped. `colour`: red prefix.
[[nodiscard]] std::string FailureText(const Failure& failure, bool colour);

// Formats a failure as a line {"error":{"reason":...,"message":...,"exit_code":...}}. Metadata
// entries become further fields, as JSON numbers if the protocol defines them as numeric.
[[nodiscard]] std::string FailureJson(const Failure& failure);

[[nodiscard]] std::string WarningJson(std::string_view reason, std::string_view message);

}  // namespace kvd::kvctl

#include "client/kvctl/cli/failure.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "client/client.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using nlohmann::ordered_json;

std::string ReasonOf(const client::Error& error) {
  if (error.reason) return std::string(ReasonName(*error.reason));
  switch (error.kind) {
    case client::ErrorKind::kBadRequest:
      return "USAGE";
    case client::ErrorKind::kUnreachable:
      return "UNREACHABLE";
    case client::ErrorKind::kTimedOut:
      return "TIMED_OUT";
    case client::ErrorKind::kOutcomeUnknown:
      return "OUTCOME_UNKNOWN";
    case client::ErrorKind::kRefused:
    case client::ErrorKind::kFault:
      return "INTERNAL";
  }
  return "INTERNAL";
}

// Whether the protocol defines this metadata field as a number. A node named "7" stays a string.
bool IsNumeric(const std::string& field) {
  constexpr std::array kFields = {"actual_version", "base",      "column",        "done_below",
                                  "epoch",          "job",       "limit",         "line",
                                  "from_line",      "partition", "records_left",  "replica",
                                  "script_line",    "term",      "last_position", "next_position"};
  return std::ranges::find(kFields, field) != kFields.end();
}

std::string WhyNotWritten(const client::WriteOptions& wanted, Version actual) {
  if (const Version version = wanted.if_version.value_or(actual); version != actual) {
    if (version == 0) return fmt::format("exists (version {})", actual);
    if (actual == 0) return fmt::format("does not exist, so it is not at version {}", version);
    return fmt::format("is at version {}, not {}", actual, version);
  }
  if (actual == 0) return "does not exist";
  if (wanted.if_end == client::IfEnd::kAny) {
    return fmt::format("has another value (version {})", actual);
  }
  return fmt::format("has {}an end that --if-end excludes (version {})",
                     wanted.if_value ? "another value, or " : "", actual);
}

}  // namespace

Failure UsageFailure(std::string message) {
  return {.exit_code = ExitCode::kUsage, .reason = "USAGE", .message = std::move(message)};
}

Failure FromError(const client::Error& error) {
  Failure failure{.exit_code = ExitCodeOf(error),
                  .reason = ReasonOf(error),
                  .message = error.message,
                  .metadata = error.metadata};
  if (failure.exit_code == ExitCode::kOutcomeUnknown) {
    const auto id = error.metadata.find("request_id");
    failure.message += id == error.metadata.end() ? ". Read the key to find out"
                                                  : ". To retry safely: --request-id " + id->second;
  }
  return failure;
}

Failure FromReason(Reason reason, std::string message,
                   std::map<std::string, std::string> metadata) {
  return {ExitCodeOf({.kind = client::ErrorKind::kRefused, .reason = reason}),
          std::string(ReasonName(reason)), std::move(message), std::move(metadata)};
}

Failure LocalFailure(const Status& status) {
  return {.exit_code = ExitCode::kError, .reason = "LOCAL_FILE", .message = Message(status)};
}

Failure NotFoundFailure(std::string message) {
  return FromReason(Reason::kNotFound, std::move(message));
}

Failure NotFound(std::string_view key) {
  return NotFoundFailure(fmt::format("key {} not found", ShowKey(key)));
}

Failure ValueTooLarge(std::string_view what, std::string_view size) {
  return FromReason(Reason::kValueTooLarge,
                    fmt::format("{} is {}, no cluster takes more than {}", what, size,
                                FormatBytes(client::kMaxValueBytes)),
                    {{"field", "value"}, {"limit", std::to_string(client::kMaxValueBytes)}});
}

bool HasReason(const Failure& failure, Reason reason) {
  return failure.reason == ReasonName(reason);
}

Failure WithPrefix(std::string_view prefix, Failure failure) {
  failure.message.insert(0, prefix);
  return failure;
}

Failure WithSuffix(Failure failure, std::string_view suffix) {
  failure.message += suffix;
  return failure;
}

Failure InScript(Failure failure, uint64_t line) {
  if (line == 0) return failure;
  failure.metadata["script_line"] = std::to_string(line);
  return WithPrefix(fmt::format("line {}: ", line), std::move(failure));
}

Failure NotDoneInTime(std::string message) {
  return {.exit_code = ExitCode::kDegraded, .reason = "NOT_DONE", .message = std::move(message)};
}

Failure NotWritten(std::string_view done, std::string_view key, const client::WriteOptions& wanted,
                   Version actual) {
  return {.exit_code = ExitCode::kNotWritten,
          .reason = "CONDITION_FAILED",
          .message =
              fmt::format("not {}: key {} {}", done, ShowKey(key), WhyNotWritten(wanted, actual)),
          .metadata = {{"actual_version", std::to_string(actual)}}};
}

std::string FailureText(const Failure& failure, bool colour) {
  return Paint("kvctl:", Tint::kRed, colour) + " " + Visible(failure.message) + "\n";
}

std::string FailureJson(const Failure& failure) {
  ordered_json error;
  error["reason"] = failure.reason;
  error["message"] = Visible(failure.message);
  error["exit_code"] = static_cast<int>(failure.exit_code);
  for (const auto& [field, value] : failure.metadata) {
    const bool is_cause = field == client::kConnectionRefused ||
                          field == client::kCertificateExpired || field == client::kNoTls;
    if (is_cause || error.contains(field)) continue;  // The message names the cause.
    const auto number = config::ParseNumber(value);
    if (IsNumeric(field) && number.ok()) {
      error[field] = *number;
    } else {
      error[Visible(field)] = IsUtf8(value) ? value : Visible(value);
    }
  }
  return ordered_json{{"error", error}}.dump() + "\n";
}

std::string WarningJson(std::string_view reason, std::string_view message) {
  const ordered_json warning{{"reason", reason}, {"message", Visible(message)}};
  return ordered_json{{"warning", warning}}.dump() + "\n";
}

}  // namespace kvd::kvctl

#include "server/resp/info/statistics.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "absl/strings/match.h"
#include "server/observability/metrics_page.h"

namespace kvd::resp {
namespace {

std::string_view CodeOfError(std::string_view error) {
  constexpr size_t kLongestCode = 32;
  const std::string_view code = error.substr(0, error.find(' '));
  const bool is_code =
      !code.empty() && code.size() <= kLongestCode &&
      code.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == std::string_view::npos;
  return is_code ? code : "ERR";
}

// Libraries try these, and expect that they may fail.
bool IsRoutineError(std::string_view error) {
  return error.starts_with("NOSCRIPT") ||
         absl::StartsWithIgnoreCase({error.data(), error.size()},
                                    "ERR unknown subcommand 'maint_notifications'");
}

// The log must have no keys and values. Errors have them in quotes, and those of scripts anywhere.
std::string WithoutData(std::string_view error, bool is_of_script) {
  constexpr size_t kMostLogged = 200;
  const bool names_command =
      error.starts_with("ERR unknown command") || error.starts_with("ERR unknown subcommand") ||
      error.starts_with("ERR Unknown Redis command") || error.starts_with("ERR This Redis command");
  if (is_of_script && !names_command) return std::string(CodeOfError(error));
  const size_t first = std::min(error.find(" '"), error.find('"'));
  if (names_command || first >= kMostLogged) return std::string(error.substr(0, kMostLogged));
  const size_t last = error.find_last_of("'\"");
  return fmt::format("{} ...{}", error.substr(0, first), error.substr(last + 1, kMostLogged));
}

}  // namespace

void Statistics::NoteRequest() {
  ++totals_.commands;
  commands_.Add();
}

void Statistics::NoteReply(const Task& task, const Reply& reply, const std::string& host,
                           Instant now) {
  if (reply.is_error())
    NoteError(task.command, WithoutData(reply.text, task.has(kRunsScript)), host);
  if (task.command == nullptr) return;
  OfCommand& counts = totals_.by_command[task.command];
  if (reply.is_error() && task.kind == Task::Kind::kAnswered) {
    ++counts.rejected;
    return;
  }
  ++counts.calls;
  if (reply.is_error()) ++counts.failed;
  if (!task.has(kBlocks)) counts.time += now - task.arrived_at;
  if (task.kind != Task::Kind::kExec) return;
  for (size_t i = 0; i < reply.items.size(); ++i) {
    if (!reply.items[i].is_error()) continue;
    const Command* queued = task.calls[i].command;
    ++totals_.by_command[queued].failed;
    NoteError(queued, WithoutData(reply.items[i].text, queued->has(kRunsScript)), host);
  }
}

void Statistics::NoteError(const Command* command, std::string_view error,
                           const std::string& host) {
  constexpr size_t kMostCodes = 128;
  const std::string code(CodeOfError(error));
  ++totals_.errors;
  auto& by_code = totals_.errors_by_code;
  if (by_code.size() < kMostCodes || by_code.contains(code)) ++by_code[code];
  errors_.at(std::find(kCodes.begin(), kCodes.end() - 1, code) - kCodes.begin()).Add();
  if (!IsRoutineError(error)) LogError(command != nullptr ? command->name : "unknown", error, host);
}

// The node logs a limited number of different refusals, and these must leave room for others.
void Statistics::LogError(std::string_view command, std::string_view error,
                          const std::string& host) {
  constexpr size_t kMostLines = 20;
  constexpr Duration kLinesCountFor = std::chrono::seconds(10);
  if (const Instant now = backend_.Now(); now - logged_since_ >= kLinesCountFor) {
    logged_.clear();
    logged_since_ = now;
  }
  const std::string same =
      fmt::format("{} {}", command, error.substr(0, error.find_first_of("0123456789")));
  if (logged_.size() < kMostLines) logged_.insert(same);
  if (!logged_.contains(same)) return;
  backend_.Log(
      same, {LogLevel::kWarn,
             "resp",
             "a command was refused",
             {{"command", std::string(command)}, {"error", std::string(error)}, {"from", host}}});
}

void Statistics::AddTo(observability::MetricsPage& page) const {
  page.AddCounter("kvd_resp_commands_total", "Commands that Redis clients have sent.",
                  commands_.value());
  for (size_t i = 0; i < kCodes.size(); ++i) {
    page.AddCounter("kvd_resp_errors_total",
                    "Commands that were answered with an error, by its first word.",
                    errors_.at(i).value(), {{"code", std::string(kCodes.at(i))}});
  }
}

}  // namespace kvd::resp

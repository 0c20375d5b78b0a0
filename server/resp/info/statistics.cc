#include "server/resp/info/statistics.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/match.h"
#include "server/observability/metrics_page.h"
#include "server/resp/commands/errors.h"
#include "server/resp/scripts/script.h"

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

// Whether `source` has an error that begins with `code`, as in error_reply('CODE or {err = "CODE.
bool SpellsOutError(std::string_view source, std::string_view code) {
  for (size_t at = source.find(code); at != std::string_view::npos;
       at = source.find(code, at + code.size())) {
    std::string_view before = source.substr(0, at);
    if (!before.ends_with('\'') && !before.ends_with('"')) continue;
    before.remove_suffix(1);
    before = before.substr(0, before.find_last_not_of("(= \t\r\n") + 1);
    if (before.ends_with("err") || before.ends_with("error") || before.ends_with("error_reply"))
      return true;
  }
  return false;
}

// A script can put a stored value anywhere in its error, also into the first word. That word is
// therefore kept only if it is one of kvd's own codes, or comes from the script's source.
std::string_view CodeOfScriptError(std::string_view error, std::string_view source) {
  constexpr std::array<std::string_view, 10> kOwnCodes = {
      "BUSYGROUP", "CLUSTERDOWN", "INVALIDOBJ", "NOGROUP", "NOPERM",
      "NOSCRIPT",  "READONLY",    "TRYAGAIN",   "UNKNOWN", "WRONGTYPE"};
  const std::string_view code = CodeOfError(error);
  return std::ranges::count(kOwnCodes, code) > 0 || SpellsOutError(source, code) ? code : "ERR";
}

}  // namespace

void Statistics::NoteRequest() {
  ++totals_.commands;
  commands_.Add();
}

void Statistics::NoteReply(const Task& task, const Reply& reply, const std::string& host,
                           Instant now) {
  if (reply.is_error()) {
    const auto runs_script = [](const Call& call) { return call.command->has(kRunsScript); };
    const auto script = std::ranges::find_if(task.calls, runs_script);
    NoteError(task.command, script != task.calls.end() ? &*script : nullptr, reply.text, host);
  }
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
    NoteError(queued, queued->has(kRunsScript) ? &task.calls[i] : nullptr, reply.items[i].text,
              host);
  }
}

void Statistics::NoteError(const Command* command, const Call* script, std::string_view reply,
                           const std::string& host) {
  constexpr size_t kMostCodes = 128;
  const std::string error = script != nullptr
                                ? std::string(CodeOfScriptError(reply, script->source()))
                                : WithoutData(reply);
  const std::string code(CodeOfError(error));
  ++totals_.errors;
  auto& by_code = totals_.errors_by_code;
  if (by_code.size() < kMostCodes || by_code.contains(code)) ++by_code[code];
  errors_.at(std::find(kCodes.begin(), kCodes.end() - 1, code) - kCodes.begin()).Add();
  if (!IsRoutineError(error))
    LogError(command != nullptr ? command->name : "unknown", script, error, host);
}

// The node logs a limited number of different refusals, and these must leave room for others.
void Statistics::LogError(std::string_view command, const Call* script, std::string_view error,
                          const std::string& host) {
  constexpr size_t kMostLines = 20;
  constexpr Duration kLinesCountFor = std::chrono::seconds(10);
  if (const Instant now = backend_.Now(); now - logged_since_ >= kLinesCountFor) {
    logged_.clear();
    logged_since_ = now;
  }
  const std::string sha1 = script != nullptr ? Sha1OfScriptIn(*script) : "";
  const std::string same =
      fmt::format("{} {}{}", command, error.substr(0, error.find_first_of("0123456789")), sha1);
  if (logged_.size() < kMostLines) logged_.insert(same);
  if (!logged_.contains(same)) return;
  LogLine line{LogLevel::kWarn,
               "resp",
               "a command was refused",
               {{"command", std::string(command)}, {"error", std::string(error)}}};
  if (script != nullptr) line.fields.emplace_back("script", sha1);
  line.fields.emplace_back("from", host);
  backend_.Log(same, std::move(line));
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

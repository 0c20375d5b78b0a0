#include "server/resp/session/slow_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "common/reserved_keys.h"
#include "server/observability/metrics_page.h"
#include "server/resp/scripts/script.h"

namespace kvd::resp {
namespace {

// Empty if the task runs no script.
std::string Sha1OfFirstScript(const Task& task) {
  if (!task.has(kRunsScript)) return {};
  for (const Call& call : task.calls) {
    if (call.command->has(kRunsScript)) return Sha1OfScriptIn(call);
  }
  return {};
}

std::string CutForSlowLog(std::string_view word) {
  constexpr size_t kShownBytes = 128;
  if (word.size() <= kShownBytes) return std::string(word);
  return fmt::format("{}... ({} more bytes)", word.substr(0, kShownBytes),
                     word.size() - kShownBytes);
}

Words SlowLogArguments(const Task& task, const std::string& script) {
  constexpr size_t kShownKeys = 8;
  Words words;
  if (!script.empty()) words.push_back(script);
  const size_t shown = std::min(task.keys.size(), kShownKeys);
  for (size_t i = 0; i < shown; ++i) words.push_back(CutForSlowLog(NameInDatabase(task.keys[i])));
  if (shown < task.keys.size()) {
    words.push_back(fmt::format("... ({} more keys)", task.keys.size() - shown));
  }
  return words;
}

LogLine SlowCommandLine(const Task& task, const std::string& script, const Client& client,
                        Duration took) {
  LogLine line{LogLevel::kWarn, "resp", "slow command", {}};
  line.fields.emplace_back("command", std::string(task.command->name));
  if (!script.empty()) line.fields.emplace_back("script", script);
  if (!task.keys.empty()) {
    line.fields.push_back(LogField::StoredKey("key", std::string(task.keys.front())));
  }
  if (task.caller) line.fields.emplace_back("identity", task.caller->uri);
  line.fields.emplace_back("from", client.address.host);
  line.fields.emplace_back("ms", Milliseconds(took));
  return line;
}

}  // namespace

void SlowCommands::Note(const Task& task, const Client& client, Instant began, Instant now) {
  if (task.kind == Task::Kind::kAnswered || task.has(kBlocks)) return;
  const Duration took = now - began;
  times_.Observe(took);
  const Duration slow = backend_.settings().slow;
  if (took < slow || slow == Duration::zero() || RepeatsInPipeline(task, client)) return;
  Report(task, client, took, now);
}

// A long pipeline behind one slow command would otherwise push that command out.
bool SlowCommands::RepeatsInPipeline(const Task& task, const Client& client) const {
  return !task.has(kRunsScript) && std::ranges::any_of(entries_, [&](const Entry& entry) {
    return entry.client_id == client.id && entry.command == task.command &&
           entry.ended_at > task.arrived_at;
  });
}

void SlowCommands::Report(const Task& task, const Client& client, Duration took, Instant now) {
  const std::string script = Sha1OfFirstScript(task);
  backend_.Log(script.empty() ? "slow command" : "slow script",
               SlowCommandLine(task, script, client, took));
  if (entries_.size() == kMaxEntries) entries_.pop_back();
  entries_.push_front({.id = next_id_++,
                       .time = backend_.ClusterTime(),
                       .ended_at = now,
                       .took = took,
                       .command = task.command,
                       .arguments = SlowLogArguments(task, script),
                       .caller = task.caller,
                       .client_id = client.id,
                       .client_address = client.address.ToString(),
                       .client_name = CutForSlowLog(client.name)});
}

Reply SlowCommands::Entry::DescribeTo(const gateway::Caller& reader) const {
  const bool is_own = reader == caller;
  Reply words = Reply::Array();
  words.items.push_back(Reply::Bulk(std::string(command->name)));
  if (is_own) {
    for (const std::string& word : arguments) words.items.push_back(Reply::Bulk(word));
  }
  return Reply::Tuple(Reply::Integer(id), Reply::Integer(time / 1000),
                      Reply::Integer(took / std::chrono::microseconds(1)), std::move(words),
                      Reply::Bulk(client_address), Reply::Bulk(is_own ? client_name : ""));
}

Reply SlowCommands::Answer(const Words& words, const ServerContext& context) {
  constexpr int64_t kEntriesByDefault = 10;
  const gateway::Caller reader = context.caller();
  const bool is_admin = context.client.May({"read the slow log", security::kNeedsAdmin}, backend_);
  const auto is_visible = [&](const Entry& entry) { return is_admin || entry.caller == reader; };
  if (Is(words[1], "len")) return Reply::Integer(std::ranges::count_if(entries_, is_visible));
  if (Is(words[1], "reset")) {
    std::erase_if(entries_, is_visible);
    return Reply::Ok();
  }
  if (!Is(words[1], "get")) return UnknownSubcommand(words);
  const auto count = words.size() > 2 ? ToInteger(words[2]) : std::optional(kEntriesByDefault);
  if (!count) return Reply::Error("ERR SLOWLOG GET takes a number of entries, or -1 for all");
  Reply found = Reply::Array();
  for (const Entry& entry : entries_) {
    if (std::ssize(found.items) == *count) break;
    if (is_visible(entry)) found.items.push_back(entry.DescribeTo(reader));
  }
  return found;
}

void SlowCommands::AddTo(observability::MetricsPage& page) const {
  page.AddHistogram("kvd_resp_command_seconds",
                    "Time from the arrival of a Redis command to its reply.", times_.value());
}

}  // namespace kvd::resp

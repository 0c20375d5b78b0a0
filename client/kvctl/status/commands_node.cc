#include "client/kvctl/status/commands_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/term/layout.h"
#include "config/choices.h"
#include "config/suggest.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::string PingText(const client::PingAnswer& answer) {
  return Visible(fmt::format("{} at {}: kvd {}, cluster {}{}, {}", answer.node, answer.endpoint,
                             answer.version, answer.cluster,
                             answer.cluster_id ? "" : " (not founded yet)",
                             FormatLatency(answer.took))) +
         "\n";
}

std::string PingJson(const client::PingAnswer& answer) {
  nlohmann::ordered_json object;
  object["node"] = Visible(answer.node);
  object["uuid"] = answer.node_uuid.ToString();
  object["endpoint"] = answer.endpoint;
  object["cluster"] = Visible(answer.cluster);
  object["cluster_id"] = answer.cluster_id ? answer.cluster_id->ToString() : "";
  object["version"] = Visible(answer.version);
  object["feature_level"] = answer.feature_level;
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(answer.took).count();
  object["round_trip_ms"] = static_cast<double>(us) / 1000;
  return object.dump() + "\n";
}

ExitCode PingAt(Session& session, const client::Client& at) {
  const auto answer = at.Ping({.timeout = session.TimeLeft()});
  if (!answer.ok()) return session.Fail(answer.error());
  return session.Print(session.json() ? PingJson(*answer) : PingText(*answer));
}

// The node called `name` and nobody else, at the address that the cluster knows; or the exit code
// of what went wrong, which has been reported.
std::variant<client::Client, ExitCode> Reach(Session& session, const std::string& name) {
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;
  const auto status = cluster->GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return session.Fail(status.error());
  const auto node = std::ranges::find(status->nodes, name, &client::NodeStatus::name);
  if (node == status->nodes.end()) {
    return session.Fail(
        {.exit_code = ExitCode::kNotFound,
         .reason = "NOT_FOUND",
         .message = fmt::format("node {} not found in cluster {}; kvctl nodes lists them",
                                config::InQuotes(name), status->cluster)});
  }
  client::Options options = session.settings().client;
  options.endpoints = {node->address};
  auto at = client::Client::Open(options);
  if (!at.ok()) return session.Fail(at.error());
  return *std::move(at);
}

std::variant<LogLevel, Failure> LevelOf(const std::string& word) {
  if (const auto level = config::ByName(config::kLogLevels, word)) return *level;
  std::vector<std::string> names;
  for (const auto& choice : config::kLogLevels) names.emplace_back(choice.name);
  const std::string hint = config::DidYouMean(word, names);
  return UsageFailure(
      fmt::format("log-level: unknown level {}{}", config::InQuotes(word),
                  hint.empty() ? "; there are trace, debug, info, warn and error" : hint));
}

std::string ChangeText(const std::string& node, std::string_view before, std::string_view level) {
  if (before == level) return fmt::format("{} logs at {} already\n", node, level);
  return fmt::format("{} logs at {} now, before at {}\n", node, level, before);
}

std::string ChangeJson(const std::string& node, std::string_view before, std::string_view level) {
  return nlohmann::ordered_json{{"node", node}, {"level", level}, {"before", before}}.dump() + "\n";
}

}  // namespace

ExitCode Ping(Session& session, const CommandLine& line) {
  if (line.arguments.empty()) {
    const client::Client* cluster = session.Cluster();
    return cluster == nullptr ? ExitCode::kUsage : PingAt(session, *cluster);
  }
  const auto node = Reach(session, line.arguments[0]);
  if (const auto* failed = std::get_if<ExitCode>(&node)) return *failed;
  return PingAt(session, std::get<client::Client>(node));
}

ExitCode SetLogLevel(Session& session, const CommandLine& line) {
  const std::string& name = line.arguments[0];
  const auto level = LevelOf(line.arguments[1]);
  if (const auto* failure = std::get_if<Failure>(&level)) return session.Fail(*failure);
  const auto node = Reach(session, name);
  if (const auto* failed = std::get_if<ExitCode>(&node)) return *failed;
  const client::Admin admin(std::get<client::Client>(node));
  const auto before =
      admin.SetLogLevel(name, std::get<LogLevel>(level),
                        {.timeout = session.TimeLeft(), .asked_by = session.settings().asked_by});
  if (!before.ok()) return session.Fail(before.error());
  if (session.settings().quiet) return ExitCode::kDone;
  const auto was = config::NameOf(config::kLogLevels, *before);
  return session.Print(session.json() ? ChangeJson(name, was, line.arguments[1])
                                      : ChangeText(name, was, line.arguments[1]));
}

}  // namespace kvd::kvctl

// ping, log-level: commands that are sent to one particular node.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/health/survey.h"
#include "client/kvctl/status/commands.h"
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

Result<> PingAt(Session& session, const client::Client& at) {
  const auto answer = at.Ping({.timeout = session.TimeLeft()});
  if (!answer.ok()) return answer.error();
  return session.Print(session.json() ? PingJson(*answer) : PingText(*answer));
}

// Returns a client for `address` if `node` of the cluster answers there soon. It may have
// lost its disk.
std::optional<client::Client> FindAt(const Session& session, const std::string& address,
                                     const client::NodeStatus& node,
                                     const client::ClusterStatus& status) {
  constexpr Duration kSoon = std::chrono::seconds(1);
  const auto at = client::Client::Open(session.AccessTo(address, std::nullopt));
  if (!at.ok()) return std::nullopt;
  const auto ping =
      at->Ping({.timeout = std::min(session.TimeLeft().value_or(2 * kSoon) / 2, kSoon)});
  if (!ping.ok() || Identify(*ping, node, status) == Presence::kStranger) return std::nullopt;
  return at->With(ping->cluster_id, std::nullopt);
}

// Opens a client for only the node `name`: at the address that the cluster lists, or else at an
// endpoint that leads to it, as a tunnel does.
Result<client::Client> Reach(Session& session, const std::string& name) {
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto status = session.cluster().GetStatus({.timeout = session.TimeLeft()});
  if (!status.ok()) return status.error();
  const auto node = std::ranges::find(status->nodes, name, &client::NodeStatus::name);
  if (node == status->nodes.end()) {
    return NotFoundFailure(fmt::format("node {} not found in cluster {}; kvctl nodes lists them",
                                       config::InQuotes(name), status->cluster));
  }
  if (auto at = FindAt(session, node->address, *node, *status)) return *std::move(at);
  const std::string& address = status->answered_by == name ? status->endpoint : node->address;
  for (const std::string& endpoint : session.settings().client.endpoints) {
    if (address != node->address || endpoint == node->address || endpoint == status->endpoint)
      continue;
    if (auto at = FindAt(session, endpoint, *node, *status)) return *std::move(at);
  }
  auto at = client::Client::Open(session.AccessTo(address, status->cluster_id));
  if (!at.ok()) return at.error();
  return *std::move(at);
}

Result<LogLevel> LevelOf(const std::string& word) {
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

Result<> Ping(Session& session, const CommandLine& line) {
  KVD_RETURN_IF_ERROR(session.Connect());
  if (line.arguments.empty()) return PingAt(session, session.cluster());
  KVD_ASSIGN_OR_RETURN(const client::Client node, Reach(session, line.arguments[0]));
  return PingAt(session, node);
}

Result<> SetLogLevel(Session& session, const CommandLine& line) {
  const std::string& name = line.arguments[0];
  KVD_ASSIGN_OR_RETURN(const LogLevel level, LevelOf(line.arguments[1]));
  KVD_ASSIGN_OR_RETURN(const client::Client node, Reach(session, name));
  const client::Admin admin(node);
  const auto before = admin.SetLogLevel(
      name, level, {.timeout = session.TimeLeft(), .asked_by = session.settings().asked_by});
  if (!before.ok()) return before.error();
  if (session.settings().quiet) return Ok();
  const auto was = config::NameOf(config::kLogLevels, *before);
  return session.Print(session.json() ? ChangeJson(name, was, line.arguments[1])
                                      : ChangeText(name, was, line.arguments[1]));
}

}  // namespace

CommandSpec PingCommand() {
  return {.name = "ping",
          .run = Ping,
          .usage = "[NODE]",
          .text = "check that a node answers, and measure the round-trip time",
          .more =
              "Without NODE, kvctl pings the first endpoint that answers. With NODE, it pings\n"
              "that node at the address that the cluster has for it.",
          .examples = {"kvctl ping", "kvctl ping n2"},
          .max_arguments = 1,
          .choices = "NODE"};
}

CommandSpec LogLevelCommand() {
  return {.name = "log-level",
          .run = SetLogLevel,
          .usage = "NODE trace|debug|info|warn|error",
          .text = "change the log level of a running node",
          .more =
              "The new level applies until the node restarts or reloads its cluster file on\n"
              "SIGHUP. The level in that file then applies again. This command requires the\n"
              "admin right, and works even if the cluster has no quorum.",
          .examples = {"kvctl log-level n2 debug"},
          .min_arguments = 2,
          .max_arguments = 2,
          .choices = "NODE trace|debug|info|warn|error"};
}

}  // namespace kvd::kvctl

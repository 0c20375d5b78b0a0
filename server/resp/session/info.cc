// INFO and the other commands of monitoring tools. A figure that kvd does not measure is left out.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "common/release.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/glob.h"
#include "server/resp/pubsub/keyspace_events.h"
#include "server/resp/session/sentinel.h"
#include "server/resp/session/server_state.h"

namespace kvd::resp {
namespace {

// The text of INFO, with the sections that its words ask for.
class InfoText {
 public:
  explicit InfoText(const Words& words) : words_(words) {}

  [[nodiscard]] bool Wants(std::string_view section, bool is_default = true) const {
    if (words_.size() == 1) return is_default;
    return std::any_of(words_.begin() + 1, words_.end(), [&](const std::string& word) {
      return Is(word, section) || Is(word, "all") || Is(word, "everything") ||
             (is_default && Is(word, "default"));
    });
  }

  void Begin(std::string_view section, bool is_default = true) {
    is_wanted_ = Wants(section, is_default);
    if (is_wanted_) text_ += fmt::format("{}# {}\r\n", text_.empty() ? "" : "\r\n", section);
  }

  void Add(std::string_view name, const auto& value) {
    if (is_wanted_) text_ += fmt::format("{}:{}\r\n", name, value);
  }

  [[nodiscard]] std::string Take() { return std::move(text_); }

 private:
  const Words& words_;
  std::string text_;
  bool is_wanted_ = false;
};

void AddProcessInfo(InfoText& info, const ServerContext& context, const PortFigures& port) {
  const Duration uptime = context.backend.Now() - context.server.started_at;
  info.Begin("Server");
  info.Add("redis_version", kRedisVersion);
  info.Add("kvd_version", ReleaseVersion());
  info.Add("redis_mode", ModeFor(context.client));
  info.Add("arch_bits", 8 * sizeof(void*));
  info.Add("tcp_port", context.client.sentinel_port.value_or(context.client.node_address.port));
  info.Add("uptime_in_seconds", uptime / std::chrono::seconds(1));
  info.Add("uptime_in_days", uptime / std::chrono::days(1));
  info.Begin("Clients");
  info.Add("connected_clients", context.server.sessions.size());
  info.Add("maxclients", port.max_connections);
  info.Add("blocked_clients", port.blocked_clients);
  info.Begin("Memory");
  const uint64_t memory = port.process.resident_bytes;
  info.Add("used_memory", memory);
  info.Add("used_memory_human", fmt::format("{:.2f}M", static_cast<double>(memory) / config::kMiB));
  info.Add("used_memory_rss", memory);
  info.Add("number_of_cached_scripts", context.server.scripts.size());
  info.Add("maxmemory", 0);
  info.Add("maxmemory_policy", "noeviction");
  info.Begin("CPU");
  info.Add("used_cpu_sys", port.process.system_seconds);
  info.Add("used_cpu_user", port.process.user_seconds);
}

void AddSentinelInfo(InfoText& info, const ServerContext& context) {
  info.Begin("Sentinel");
  info.Add("sentinel_masters", 1);
  info.Add("sentinel_tilt", 0);
  info.Add("master0", MasterSummary(context));
}

// sentinel.h explains the role.
void AddStoreInfo(InfoText& info, const ServerContext& context, bool has_sections) {
  const bool is_replica = !has_sections && PosesAsReplica(context);
  info.Begin("Persistence");
  info.Add("loading", 0);
  info.Add("rdb_bgsave_in_progress", 0);
  info.Add("aof_rewrite_in_progress", 0);
  info.Begin("Replication");
  info.Add("role", is_replica ? "slave" : "master");
  if (is_replica) {
    const config::HostPort master = MasterFor(context.client, context.server);
    info.Add("master_host", master.host);
    info.Add("master_port", master.port);
    info.Add("master_link_status", "up");
    info.Add("slave_read_only", 0);
  }
  info.Add("connected_slaves", 0);
  info.Begin("Cluster");
  info.Add("cluster_enabled", 0);
}

std::string FormatCommandCounts(const Statistics::OfCommand& counts) {
  const auto usec = static_cast<uint64_t>(counts.time / std::chrono::microseconds(1));
  const double mean = static_cast<double>(usec) / std::max(static_cast<double>(counts.calls), 1.0);
  return fmt::format("calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}",
                     counts.calls, usec, mean, counts.rejected, counts.failed);
}

void AddTrafficInfo(InfoText& info, ServerState& server, const PortFigures& port) {
  const Statistics::Totals& totals = server.statistics.totals();
  const Audience& audience = server.broker.audience();
  info.Begin("Stats");
  info.Add("total_connections_received", server.last_client);
  info.Add("total_commands_processed", totals.commands);
  info.Add("total_net_input_bytes", port.received_bytes);
  info.Add("total_net_output_bytes", port.sent_bytes);
  info.Add("rejected_connections", port.rejected_connections);
  info.Add("evicted_keys", 0);
  info.Add("pubsub_channels", audience.groups(TopicKind::kChannel).size());
  info.Add("pubsub_patterns", audience.groups(TopicKind::kPattern).size());
  info.Add("pubsubshard_channels", audience.groups(TopicKind::kShardChannel).size());
  info.Add("total_error_replies", totals.errors);
  info.Begin("Commandstats", /*is_default=*/false);
  for (const Command& command : AllCommands()) {
    const auto found = totals.by_command.find(&command);
    if (found == totals.by_command.end()) continue;
    info.Add(fmt::format("cmdstat_{}", command.name), FormatCommandCounts(found->second));
  }
  info.Begin("Errorstats");
  for (const auto& [code, count] : totals.errors_by_code) {
    info.Add("errorstat_" + code, fmt::format("count={}", count));
  }
}

void AddKeyspaceInfo(InfoText& info, const Census::Counts& counts) {
  info.Begin("Keyspace");
  for (size_t database = 0; database < counts.size(); ++database) {
    const Census::Count& count = counts.at(database);
    if (count.keys == 0) continue;
    info.Add(fmt::format("db{}", database),
             fmt::format("keys={},expires={},avg_ttl={:.0f}", count.keys, count.expiring,
                         count.mean_ttl_ms));
  }
}

void Info(const Words& words, const ServerContext& context, Respond respond) {
  const bool counts_keys = !context.client.sentinel_port && InfoText(words).Wants("Keyspace") &&
                           context.client.May({"count keys", {}}, context.backend);
  auto answer = [&words, context, counts_keys, respond = std::move(respond)]() mutable {
    const PortFigures port = context.server.measure();
    InfoText info(words);
    AddProcessInfo(info, context, port);
    context.client.sentinel_port ? AddSentinelInfo(info, context)
                                 : AddStoreInfo(info, context, /*has_sections=*/words.size() > 1);
    AddTrafficInfo(info, context.server, port);
    if (counts_keys) AddKeyspaceInfo(info, context.server.census.counts());
    respond(Reply::Bulk(info.Take()));
  };
  counts_keys ? context.server.census.Refresh(std::move(answer)) : answer();
}

Reply GetConfig(std::span<const std::string> words, const ServerContext& context) {
  const int64_t slow_micros = context.backend.settings().slow / std::chrono::microseconds(1);
  const std::vector<std::pair<std::string, std::string>> settings = {
      {"appendfsync", "always"},
      {"appendonly", "yes"},
      {"databases", std::to_string(context.backend.databases())},
      {"maxclients", std::to_string(context.server.measure().max_connections)},
      {"maxmemory", "0"},
      {"maxmemory-policy", "noeviction"},
      {"notify-keyspace-events", context.backend.settings().resp.keyspace_events},
      {"save", ""},
      {"slowlog-log-slower-than", std::to_string(slow_micros > 0 ? slow_micros : -1)},
      {"slowlog-max-len", std::to_string(SlowCommands::kMaxEntries)},
      {"timeout", "0"}};
  std::vector<Glob> patterns;
  for (const std::string& word : words) {
    if (auto pattern = Glob::Compile(word)) patterns.push_back(*std::move(pattern));
  }
  Reply found = Reply::Map();
  for (const auto& setting : settings) {
    const auto matches = [&](const Glob& pattern) { return pattern.Matches(setting.first); };
    if (std::ranges::none_of(patterns, matches)) continue;
    found.items.push_back(Reply::Bulk(setting.first));
    found.items.push_back(Reply::Bulk(setting.second));
  }
  return found;
}

// Programs turn keyspace events on as they start. That changes nothing, or one client could take
// the events of others, and the next node would not know of it.
Reply SetConfig(const Words& words, const ServerContext& context) {
  if (words.size() != 4 || !Is(words[2], "notify-keyspace-events")) {
    return Reply::Error(
        fmt::format("ERR Unknown option or number of arguments for CONFIG SET - {}: kvd has its "
                    "settings in the cluster file",
                    Cited(words.size() > 2 ? words[2] : "")));
  }
  if (!config::AreKeyspaceFlags(words[3])) {
    return Reply::Error(fmt::format(
        "ERR {} is no value of notify-keyspace-events; use letters such as KEA", Cited(words[3])));
  }
  Backend& backend = context.backend;
  const std::string& flags = backend.settings().resp.keyspace_events;
  const KeyspaceEvents sent(flags, backend.databases());
  const KeyspaceEvents wanted(words[3], backend.databases());
  if (!sent.Covers(wanted)) {
    return Reply::Error(fmt::format(
        "ERR resp.keyspace_events is {}; add the wanted events in the cluster file", Cited(flags)));
  }
  if (wanted.Covers(sent)) return Reply::Ok();
  const std::string& host = context.client.address.host;
  backend.Log("keyspace flags " + host,
              {LogLevel::kWarn,
               "resp",
               "a client has asked for fewer keyspace events than are sent; if its patterns rely "
               "on that, set resp.keyspace_events",
               {{"from", host}, {"wanted", words[3]}}});
  return Reply::Ok();
}

Reply ResetStatistics(const ServerContext& context) {
  const auto refusal =
      context.backend.Authorize(context.caller(), {"reset statistics", security::kNeedsAdmin});
  if (refusal) return ErrorOf(*refusal);
  context.server.statistics.Reset();
  return Reply::Ok();
}

Reply Config(const Words& words, const ServerContext& context) {
  constexpr size_t kMaxPatterns = 64;
  if (Is(words[1], "set")) return SetConfig(words, context);
  if (Is(words[1], "resetstat") && words.size() == 2) return ResetStatistics(context);
  if (!Is(words[1], "get") || words.size() < 3 || words.size() > 2 + kMaxPatterns) {
    return UnknownSubcommand(words);
  }
  return GetConfig(std::span(words).subspan(2), context);
}

Reply SlowLog(const Words& words, const ServerContext& context) {
  return context.server.slow_commands.Answer(words, context);
}

// Exporters ask for it at every scrape. It answers as a Redis does that has it turned off.
Reply Latency(const Words& words, const ServerContext& /*context*/) {
  if (Is(words[1], "histogram")) return Reply::Map();
  return Is(words[1], "latest") ? Reply::Array() : UnknownSubcommand(words);
}

}  // namespace

std::span<const Command> InfoCommands() {
  static constexpr std::array kCommands = {
      Command{"info", -1, kNoKey, kRunsInTurn | kOfSentinel, Info},
      Command{"config", -2, kNoKey, kNoMulti | kNoScript, Config},
      Command{"slowlog", -2, kNoKey, kNoMulti | kNoScript, SlowLog},
      Command{"latency", -2, kNoKey, kNoMulti | kNoScript, Latency},
  };
  return kCommands;
}

}  // namespace kvd::resp

#include "config/facts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <iterator>
#include <map>
#include <utility>

namespace kvd::config {
namespace {

// Formats `text` as a double-quoted YAML string.
std::string Text(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (static_cast<uint8_t>(c) < 0x20 || c == 0x7f) {
      out += fmt::format("\\x{:02x}", static_cast<uint8_t>(c));
    } else {
      out += c;
    }
  }
  return out + "\"";
}

std::string Text(const HostPort& at) {
  return Text(at.ToString());
}

std::string Text(const HttpListen& listen) {
  return Text(listen.at ? listen.at->ToString() : "");
}

std::string Text(bool value) {
  return value ? "true" : "false";
}

std::string Text(const DiskShare& free) {
  return free.bytes != 0 ? FormatSize(free.bytes) : fmt::format("{}%", free.percent);
}

template <typename T, size_t N>
std::string Text(const std::array<NamedValue<T>, N>& choices, const T& value) {
  return std::string(NameOf(choices, value));
}

std::string Text(const std::vector<Permission>& allow) {
  std::vector<std::string_view> names;
  names.reserve(allow.size());
  for (const Permission each : allow) names.push_back(NameOf(kPermissions, each));
  return fmt::format("[{}]", fmt::join(names, ", "));
}

template <typename T>
void AddGiven(std::vector<Fact>& out, std::string key, const std::optional<T>& value) {
  if (value) out.push_back({std::move(key), Text(*value)});
}

void AddGiven(std::vector<Fact>& out, std::string key, const std::string& value) {
  if (!value.empty()) out.push_back({std::move(key), Text(value)});
}

void AddGiven(std::vector<Fact>& out, std::string key, const std::optional<uint32_t>& value) {
  if (value) out.push_back({std::move(key), fmt::format("{}", *value)});
}

void Append(std::vector<Fact>& out, const std::string& prefix, std::vector<Fact> facts) {
  for (Fact& each : facts) out.push_back({prefix + each.key, std::move(each.value)});
}

void AddCluster(std::vector<Fact>& out, const ClusterSettings& cluster) {
  out.push_back({"cluster.name", Text(cluster.name)});
  if (cluster.id) out.push_back({"cluster.id", Text(cluster.id->ToString())});
  out.push_back({"cluster.partitions", fmt::format("{}", cluster.partitions)});
  AddGiven(out, "cluster.replication", cluster.replication);
  if (cluster.first_index != 0) {
    out.push_back({"cluster.first_index", fmt::format("{}", cluster.first_index)});
  }
}

void AddTopology(std::vector<Fact>& out, const TopologySettings& topology) {
  out.push_back({"topology.heartbeat_interval", FormatDuration(topology.heartbeat_interval)});
  out.push_back({"topology.remove_after", FormatDuration(topology.remove_after)});
  out.push_back({"topology.handback_after", FormatDuration(topology.handback_after)});
}

void AddSecurity(std::vector<Fact>& out, const TlsSettings& tls, const AuthSettings& auth) {
  out.push_back({"tls.mode", Text(kTlsModes, tls.mode)});
  out.push_back({"tls.allow_insecure", Text(tls.allow_insecure)});
  AddGiven(out, "tls.ca_file", tls.ca_file);
  AddGiven(out, "tls.cert_file", tls.cert_file);
  AddGiven(out, "tls.key_file", tls.key_file);
  AddGiven(out, "tls.uri_prefix", tls.uri_prefix);
  if (!auth.revoked.empty()) out.push_back({"auth.revoked", ListText(auth.revoked, ", ")});
  AddGiven(out, "auth.emergency_admin", auth.emergency_admin);
  for (size_t i = 0; i < auth.rules.size(); ++i) {
    Append(out, fmt::format("auth.rules[{}].", i), FactsOf(auth.rules[i]));
  }
}

// Keys that earlier releases lack are left out at their defaults, so that those read a printed
// file.
void AddResp(std::vector<Fact>& out, const RespSettings& resp) {
  out.push_back({"resp.order", Text(kRespOrders, resp.order)});
  AddGiven(out, "resp.databases", resp.databases);
  AddGiven(out, "resp.sentinel_name", resp.sentinel_name);
  AddGiven(out, "resp.shared_master", resp.shared_master);
  if (resp.keyspace_events != RespSettings().keyspace_events) {
    out.push_back({"resp.keyspace_events", Text(resp.keyspace_events)});
  }
  if (!resp.scripts) out.push_back({"resp.scripts", Text(false)});
  if (resp.allow_unfixed_lua) out.push_back({"resp.allow_unfixed_lua", Text(true)});
  if (resp.script_errors != RespSettings().script_errors) {
    out.push_back({"resp.script_errors", Text(kScriptErrors, resp.script_errors)});
  }
  if (resp.script_time != RespSettings().script_time) {
    out.push_back({"resp.script_time", FormatDuration(resp.script_time)});
  }
  if (resp.max_command_bytes != RespSettings().max_command_bytes) {
    out.push_back({"resp.max_command_bytes", FormatSize(resp.max_command_bytes)});
  }
  if (resp.max_value_bytes) {
    out.push_back({"resp.max_value_bytes", FormatSize(*resp.max_value_bytes)});
  }
  if (resp.page_bytes != RespSettings().page_bytes) {
    out.push_back({"resp.page_bytes", FormatSize(resp.page_bytes)});
  }
  if (resp.hash_pages_above) {
    out.push_back({"resp.hash_pages_above", FormatSize(*resp.hash_pages_above)});
  }
  for (size_t i = 0; i < resp.users.size(); ++i) {
    Append(out, fmt::format("resp.users[{}].", i), FactsOf(resp.users[i]));
  }
}

void AddTuning(std::vector<Fact>& out, const ClusterFile& file) {
  out.push_back({"limits.max_key_bytes", FormatSize(file.limits.max_key_bytes)});
  if (file.limits.has_max_value_bytes) {  // Naming even the default bounds resp.max_value_bytes.
    out.push_back({"limits.max_value_bytes", FormatSize(file.limits.max_value_bytes)});
  }
  out.push_back({"limits.max_inflight_bytes", FormatSize(file.limits.max_inflight_bytes)});
  out.push_back({"limits.max_connections", fmt::format("{}", file.limits.max_connections)});
  out.push_back({"limits.max_watches", fmt::format("{}", file.limits.max_watches)});
  AddGiven(out, "limits.large_collections", file.limits.large_collections);
  out.push_back({"timeouts.request", FormatDuration(file.timeouts.request)});
  out.push_back({"timeouts.request_max", FormatDuration(file.timeouts.request_max)});
  out.push_back({"timeouts.peer_connect", FormatDuration(file.timeouts.peer_connect)});
  out.push_back({"timeouts.drain_delay", FormatDuration(file.timeouts.drain_delay)});
  out.push_back({"timeouts.drain_grace", FormatDuration(file.timeouts.drain_grace)});
  out.push_back(
      {"rebalance.max_bytes_per_second", FormatSize(file.rebalance.max_bytes_per_second)});
  out.push_back({"rebalance.max_concurrent", fmt::format("{}", file.rebalance.max_concurrent)});
}

void AddMachinery(std::vector<Fact>& out, const ClusterFile& file) {
  out.push_back({"storage.block_cache", FormatSize(file.storage.block_cache)});
  out.push_back({"storage.write_buffer", FormatSize(file.storage.write_buffer)});
  out.push_back({"storage.compression", Text(kCompressions, file.storage.compression)});
  out.push_back({"storage.min_free", Text(file.storage.min_free)});
  out.push_back({"storage.log_retention", Text(file.storage.log_retention)});
  out.push_back({"storage.scrub_every", FormatDuration(file.storage.scrub_every)});
  out.push_back({"log.level", Text(kLogLevels, file.log.level)});
  out.push_back({"log.format", Text(kLogFormats, file.log.format)});
  out.push_back({"log.file", Text(file.log.file)});
  out.push_back({"log.keys", Text(kLogKeys, file.log.keys)});
  out.push_back({"log.slow", FormatDuration(file.log.slow)});
  out.push_back({"debug.reflection", Text(kReflections, file.debug.reflection)});
}

}  // namespace

std::string ListText(const std::vector<std::string>& texts, std::string_view separator) {
  std::vector<std::string> quoted;
  quoted.reserve(texts.size());
  for (const std::string& text : texts) quoted.push_back(Text(text));
  return fmt::format("[{}]", fmt::join(quoted, separator));
}

std::vector<Fact> FactsOf(const NodeOptions& options) {
  std::vector<Fact> out;
  AddGiven(out, "peer_address", options.peer_address);
  AddGiven(out, "listen", options.listen);
  AddGiven(out, "peer_listen", options.peer_listen);
  AddGiven(out, "http_listen", options.http_listen);
  AddGiven(out, "resp_listen", options.resp_listen);
  AddGiven(out, "resp_advertise", options.resp_advertise);
  AddGiven(out, "sentinel_listen", options.sentinel_listen);
  AddGiven(out, "data_dir", options.data_dir);
  AddGiven(out, "zone", options.zone);
  AddGiven(out, "shards", options.shards);
  return out;
}

std::vector<Fact> FactsOf(const NodeEntry& node) {
  std::vector<Fact> out = {{"name", Text(node.name)}, {"address", Text(node.address)}};
  Append(out, "", FactsOf(node.options));
  return out;
}

std::vector<Fact> FactsOf(const AuthRule& rule) {
  std::vector<Fact> out = {{"identity", Text(rule.identity)}, {"allow", Text(rule.allow)}};
  AddGiven(out, "prefix", rule.prefix);
  return out;
}

std::vector<Fact> FactsOf(const RespUser& user) {
  return {{"name", Text(user.name)},
          {"password_sha256", Text(user.password_sha256)},
          {"role", Text(kRoles, user.role)}};
}

std::vector<Fact> Facts(const ClusterFile& file) {
  std::vector<Fact> out = {{"version", fmt::format("{}", file.version)}};
  AddCluster(out, file.cluster);
  AddTopology(out, file.topology);
  for (const NodeEntry& node : file.nodes) {
    Append(out, fmt::format("nodes.{}.", node.name), FactsOf(node));
  }
  Append(out, "defaults.", FactsOf(file.defaults));
  AddSecurity(out, file.tls, file.auth);
  AddResp(out, file.resp);
  AddTuning(out, file);
  AddMachinery(out, file);
  return out;
}

std::vector<SettingChange> Compare(const ClusterFile& before, const ClusterFile& after) {
  constexpr std::string_view kNotGiven = "not given";
  std::map<std::string, SettingChange> changes;
  for (Fact& each : Facts(before)) {
    changes[each.key] = {each.key, std::move(each.value), std::string(kNotGiven)};
  }
  for (Fact& each : Facts(after)) {
    const auto it =
        changes.try_emplace(each.key, SettingChange{each.key, std::string(kNotGiven), ""}).first;
    it->second.after = std::move(each.value);
  }
  std::vector<SettingChange> out;
  for (auto& [key, change] : changes) {
    if (change.before != change.after) out.push_back(std::move(change));
  }
  return out;
}

}  // namespace kvd::config

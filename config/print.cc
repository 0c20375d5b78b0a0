#include "config/print.h"

#include <fmt/format.h>

#include <algorithm>

#include "config/facts.h"
#include "config/yaml_tree.h"

namespace kvd::config {
namespace {

// Returns `file` with the node's effective settings written out in its entry.
ClusterFile Merged(ClusterFile file, const NodeSettings& settings) {
  const auto entry = std::find_if(file.nodes.begin(), file.nodes.end(),
                                  [&](const auto& each) { return each.name == settings.name; });
  KVD_CHECK(entry != file.nodes.end(), "settings of a node that is not in the file");
  NodeOptions& options = entry->options;
  options.peer_address = settings.peer_address;
  options.listen = settings.listen;
  options.peer_listen = settings.peer_listen;
  options.http_listen = HttpListen{settings.http_listen};
  if (settings.resp_listen || options.resp_listen || file.defaults.resp_listen) {
    options.resp_listen = RespListen{settings.resp_listen};
  }
  options.data_dir = settings.data_dir;
  if (!settings.zone.empty()) options.zone = settings.zone;
  options.shards = settings.shards;
  file.tls.uri_prefix = settings.uri_prefix;
  file.log.level = settings.log_level;
  file.log.format = settings.log_format;
  return file;
}

void AppendItem(std::string& out, std::string_view indent, const std::vector<Fact>& facts) {
  std::string_view bullet = "- ";
  for (const Fact& each : facts) {
    out += fmt::format("{}{}{}: {}\n", indent, bullet, each.key, each.value);
    bullet = "  ";
  }
}

void AppendSection(std::string& out, const std::vector<Fact>& facts, std::string_view section) {
  const std::string prefix = fmt::format("{}.", section);
  out += fmt::format("{}:\n", section);
  for (const Fact& each : facts) {
    if (!each.key.starts_with(prefix) || each.key.find('[') != std::string::npos) continue;
    out += fmt::format("  {}: {}\n", each.key.substr(prefix.size()), each.value);
  }
}

void AppendAuth(std::string& out, const std::vector<Fact>& facts, const AuthSettings& auth) {
  if (auth == AuthSettings()) return;
  AppendSection(out, facts, "auth");
  if (!auth.rules.empty()) out += "  rules:\n";
  for (const AuthRule& rule : auth.rules) AppendItem(out, "    ", FactsOf(rule));
}

void AppendResp(std::string& out, const std::vector<Fact>& facts, const RespSettings& resp) {
  if (resp == RespSettings()) return;
  AppendSection(out, facts, "resp");
  if (!resp.users.empty()) out += "  users:\n";
  for (const RespUser& user : resp.users) AppendItem(out, "    ", FactsOf(user));
}

std::string Print(const ClusterFile& file, std::string out) {
  const std::vector<Fact> facts = Facts(file);
  out += fmt::format("version: {}\n", file.version);
  AppendSection(out, facts, "cluster");
  if (!file.cluster.replication) {
    out += fmt::format("  # replication: {}, as soon as there are so many nodes\n",
                       file.cluster.copies());
  }
  AppendSection(out, facts, "topology");
  out += "nodes:\n";
  for (const NodeEntry& node : file.nodes) AppendItem(out, "  ", FactsOf(node));
  AppendSection(out, facts, "defaults");
  AppendSection(out, facts, "tls");
  AppendAuth(out, facts, file.auth);
  AppendResp(out, facts, file.resp);
  AppendSection(out, facts, "limits");
  if (!file.limits.has_max_value_bytes) out += "  # max_value_bytes: 1MiB\n";
  for (const char* section : {"timeouts", "rebalance", "storage", "log", "debug"}) {
    AppendSection(out, facts, section);
  }
  return out;
}

}  // namespace

std::string PrintEffective(const ClusterFile& file, const NodeSettings& settings) {
  return Print(
      Merged(file, settings),
      fmt::format("# What node {0} runs with; ${{node}} stands for {0}.\n", settings.name));
}

std::string PrintClusterWide(const ClusterFile& file) {
  return Print(file, "# What all nodes run with; add --node NAME for what one of them does.\n");
}

std::string PrintPolicy(const AccessPolicy& policy) {
  std::string out = policy.rules.empty() ? "rules: []\n" : "rules:\n";
  for (const AuthRule& rule : policy.rules) AppendItem(out, "  ", FactsOf(rule));
  if (!policy.users.empty()) out += "users:\n";
  for (const RespUser& user : policy.users) AppendItem(out, "  ", FactsOf(user));
  if (!policy.revoked.empty())
    out += "revoked: " + ListText(policy.revoked, ",\n          ") + "\n";
  return out;
}

}  // namespace kvd::config

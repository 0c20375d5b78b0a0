#include "config/parse.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/names.h"
#include "config/rules.h"
#include "config/schema.h"
#include "config/section.h"
#include "config/yaml_tree.h"

namespace kvd::config {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

bool AllOf(std::string_view text, bool (*accepts)(char)) {
  return std::all_of(text.begin(), text.end(), accepts);
}

bool IsNameCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
}

bool IsClusterName(std::string_view text) {
  return !text.empty() && text.size() <= 32 && AllOf(text, IsNameCharacter);
}

bool IsLabel(std::string_view text) {
  return !text.empty() && text.size() <= 63 && AllOf(text, [](char c) {
    return IsNameCharacter(c) || (c >= 'A' && c <= 'Z') || c == '.' || c == '_';
  });
}

bool IsPrintable(std::string_view text) {
  return AllOf(text, [](char c) { return static_cast<uint8_t>(c) >= 0x20 && c != 0x7f; });
}

bool IsPath(std::string_view text) {
  if (text.empty() || text.size() > 1024 || !IsPrintable(text) || text.front() == '~') return false;
  for (size_t at = text.find('$'); at != std::string_view::npos; at = text.find('$', at + 1)) {
    const bool is_variable = (at == 0 || text[at - 1] == '/') || text.substr(at).starts_with("${");
    if (is_variable && !text.substr(at).starts_with("${node}")) return false;
  }
  return true;
}

bool IsPathOrNothing(std::string_view text) {
  return text.empty() || (IsPath(text) && text.find("${") == std::string_view::npos);
}

bool IsIdentity(std::string_view text) {
  return !text.empty() && text.size() <= 512 && IsPrintable(text) &&
         text.find(' ') == std::string_view::npos;
}

bool IsUriPrefix(std::string_view text) {
  const size_t scheme = text.find("://");
  return IsIdentity(text) && scheme != std::string_view::npos && scheme > 0 && text.ends_with('/');
}

bool IsKeyPrefix(std::string_view text) {
  return text.size() <= 4 * kKiB && IsPrintable(text);
}

bool IsSha256(std::string_view text) {
  constexpr std::string_view kOfNothing = "e3b0c44298fc1c149afbf4c8996fb924";
  return text.size() == 64 && !text.starts_with(kOfNothing) &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool IsOneIdentity(std::string_view text) {
  return IsIdentity(text) && text.find('*') == std::string_view::npos &&
         text.find("://") != std::string_view::npos;
}

bool IsRevocation(std::string_view text) {
  return text.starts_with(kKeyHashPrefix) ? IsSha256(text.substr(kKeyHashPrefix.size()))
                                          : IsOneIdentity(text);
}

constexpr TextForm kSha256 = {IsSha256,
                              "the 64 lower-case digits of: printf %s PASSWORD | sha256sum, for a "
                              "password that is not empty"};
constexpr TextForm kClusterName = {IsClusterName, "1 to 32 of a-z, 0-9 and '-'"};
constexpr TextForm kNodeName = {IsNodeName, "1 to 63 of a-z, 0-9 and '-', not beginning with '-'"};
constexpr TextForm kLabel = {IsLabel, "1 to 63 of letters, digits, '.', '_' and '-'"};
constexpr TextForm kKeyspaceFlags = {AreKeyspaceFlags,
                                     "letters of notify-keyspace-events, like AKE or Ex, or \"\""};
constexpr TextForm kPath = {
    IsPath, "a path of at most 1024 bytes; write it out, only ${node} is replaced, not ~ or $HOME"};
constexpr TextForm kPathOrNothing = {
    IsPathOrNothing, "a path of at most 1024 bytes without variables or ~, or \"\""};
constexpr TextForm kIdentity = {IsIdentity, "an identity like kvd://demo/client/app-*"};
constexpr TextForm kOneIdentity = {IsOneIdentity,
                                   "an identity without *, like kvd://demo/admin/alice"};
constexpr TextForm kRevocation = {
    IsRevocation,
    "an identity without *, or sha256: and the 64 lower-case digits that kvctl cert show prints"};
constexpr TextForm kUriPrefix = {IsUriPrefix, "a URI that ends in '/', like kvd://demo/"};
constexpr TextForm kKeyPrefix = {IsKeyPrefix, "printable text of at most 4 KiB"};

StatusOr<Uuid> ParseUuid(std::string_view text) {
  if (const auto id = Uuid::Parse(text); id && !id->is_nil()) return *id;
  return Refused(text, "is not a cluster id; copy it from: kvctl ping -o json");
}

StatusOr<DiskShare> ParseDiskShare(std::string_view text) {
  const bool is_share = text.ends_with('%');
  const auto number = is_share ? ParseNumber(text.substr(0, text.size() - 1)) : ParseSize(text);
  if (!number.ok()) return Refused(text, "is neither a share nor a size (examples: 5%, 10GiB)");
  if (!is_share) return DiskShare{.percent = 0, .bytes = *number};
  if (*number > 50) return Refused(text, "is more than half of the disk; at most 50%");
  return DiskShare{.percent = static_cast<uint32_t>(*number), .bytes = 0};
}

constexpr ValueForm<Uuid> kClusterId = {KeyKind::kText, ParseUuid,
                                        [](const Uuid& id) { return YamlText(id.ToString()); }};
constexpr ValueForm<HttpListen> kListen = {
    KeyKind::kAddress, HttpListen::Parse,
    [](const HttpListen& listen) { return YamlText(listen.at ? listen.at->ToString() : ""); }};
constexpr ValueForm<DiskShare> kDiskShare = {
    KeyKind::kShare, ParseDiskShare, [](const DiskShare& share) {
      return share.bytes != 0 ? FormatSize(share.bytes) : fmt::format("{}%", share.percent);
    }};

// The Read functions below define the schema. Each reads one section, in the order of the file.

void ReadCluster(Section& in, ClusterSettings& out) {
  in.Text("name", out.name, kClusterName).Required();
  in.Parsed("id", out.id, kClusterId);
  in.Number("partitions", out.partitions, {kMinPartitions, kMaxPartitions});
  in.Number("replication", out.replication, {1, kMaxReplication});
  in.LargeNumber("first_index", out.first_index, {0, kMaxFirstIndex}).HideDefault();
}

constexpr std::string_view kObsoleteKey = "is obsolete and has no effect; remove it";

void ReadTopology(Section& in, TopologySettings& out) {
  in.Interval("heartbeat_interval", out.heartbeat_interval, {milliseconds(20), milliseconds(200)});
  in.Interval("remove_after", out.remove_after,
              {.low = seconds(1), .high = hours(24 * 30), .or_zero = true});
  in.Interval("handback_after", out.handback_after, {seconds(0), minutes(10)});
  in.Refuse("voters", kObsoleteKey);
}

// These keys must be equal on all nodes, so a node must not override them.
void RefuseClusterWideKeys(Section& in) {
  for (const char* key : {"cluster", "id", "partitions", "replication", "first_index"}) {
    in.Refuse(key, "is cluster-wide: it belongs under 'cluster' and cannot be set per node");
  }
  for (const char* key : {"topology", "heartbeat_interval", "remove_after", "handback_after"}) {
    in.Refuse(key, "is cluster-wide: it belongs under 'topology' and cannot be set per node");
  }
}

void ReadNodeOptions(Section& in, NodeOptions& out) {
  in.Address("peer_address", out.peer_address, AddressUse::kDial);
  in.Address("listen", out.listen, AddressUse::kBind);
  in.Address("peer_listen", out.peer_listen, AddressUse::kBind);
  in.Parsed("http_listen", out.http_listen, kListen);
  in.Parsed("resp_listen", out.resp_listen, kListen);
  in.Address("resp_advertise", out.resp_advertise, AddressUse::kDial);
  in.Parsed("sentinel_listen", out.sentinel_listen, kListen);
  in.Text("data_dir", out.data_dir, kPath);
  in.Text("zone", out.zone, kLabel);
  in.Number("shards", out.shards, {0, 64});
  RefuseClusterWideKeys(in);
}

void ReadDefaults(Section& in, NodeOptions& out) {
  for (const char* key : {"name", "address"}) {
    in.Refuse(key, "is each node's own: it belongs under 'nodes'");
  }
  ReadNodeOptions(in, out);
}

void ReadTls(Section& in, TlsSettings& out) {
  in.OneOf("mode", out.mode, kTlsModes);
  in.Boolean("allow_insecure", out.allow_insecure);
  in.Text("ca_file", out.ca_file, kPath).HideDefault();
  in.Text("cert_file", out.cert_file, kPath).HideDefault();
  in.Text("key_file", out.key_file, kPath).HideDefault();
  in.Text("uri_prefix", out.uri_prefix, kUriPrefix);
}

void ReadAuth(Section& in, AuthSettings& out) {
  in.Each("rules", out.rules, ReadRule);
  in.Texts("revoked", out.revoked, kRevocation).HideDefault();
  in.Text("emergency_admin", out.emergency_admin, kOneIdentity).HideDefault();
}

void ReadResp(Section& in, RespSettings& out) {
  in.OneOf("order", out.order, kRespOrders);
  in.Number("databases", out.databases, {1, kMaxRespDatabases});
  in.Text("sentinel_name", out.sentinel_name, kLabel).HideDefault();
  in.Boolean("shared_master", out.shared_master).HideDefault();
  in.Text("keyspace_events", out.keyspace_events, kKeyspaceFlags).HideDefault();
  in.Boolean("scripts", out.scripts).HideDefault();
  in.Boolean("allow_unfixed_lua", out.allow_unfixed_lua).HideDefault();
  in.OneOf("script_errors", out.script_errors, kScriptErrors).HideDefault();
  in.Interval("script_time", out.script_time, {milliseconds(20), seconds(5)}).HideDefault();
  in.Size("max_command_bytes", out.max_command_bytes, {64 * kMiB, 256 * kMiB}).HideDefault();
  in.Size("max_value_bytes", out.max_value_bytes, {1, 128 * kMiB});
  in.Size("page_bytes", out.page_bytes, {64, 64 * kKiB}).HideDefault();
  in.Size("hash_pages_above", out.hash_pages_above, {0, 4 * kMiB});
  in.Each("users", out.users, ReadUser);
}

void ReadLimits(Section& in, LimitSettings& out) {
  in.Size("max_key_bytes", out.max_key_bytes, {1, 4 * kKiB});
  // Even its default bounds resp.max_value_bytes, so it is printed only if the file names it.
  auto named = out.has_max_value_bytes ? std::optional(out.max_value_bytes) : std::nullopt;
  in.Size("max_value_bytes", named, {1, 4 * kMiB});
  out.has_max_value_bytes = named.has_value();
  out.max_value_bytes = named.value_or(out.max_value_bytes);
  in.Size("max_inflight_bytes", out.max_inflight_bytes, {8 * kMiB, kTiB});
  in.Number("max_connections", out.max_connections, {1, 1'000'000});
  in.Number("max_watches", out.max_watches, {0, 1'000'000});
  in.Boolean("large_collections", out.large_collections);
}

void ReadTimeouts(Section& in, TimeoutSettings& out) {
  in.Interval("request", out.request, {milliseconds(1), hours(1)});
  in.Interval("request_max", out.request_max, {milliseconds(1), hours(1)});
  in.Interval("peer_connect", out.peer_connect, {milliseconds(10), minutes(1)});
  in.Interval("drain_delay", out.drain_delay, {seconds(0), minutes(10)});
  in.Interval("drain_grace", out.drain_grace, {seconds(0), minutes(10)});
}

void ReadRebalance(Section& in, RebalanceSettings& out) {
  in.Size("max_bytes_per_second", out.max_bytes_per_second, {64 * kKiB, kTiB});
  in.Number("max_concurrent", out.max_concurrent, {1, 64});
}

void ReadStorage(Section& in, StorageSettings& out) {
  in.Size("block_cache", out.block_cache, {kMiB, 16 * kTiB});
  in.Size("write_buffer", out.write_buffer, {kMiB, kGiB});
  in.OneOf("compression", out.compression, kCompressions);
  in.Parsed("min_free", out.min_free, kDiskShare);
  in.Parsed("log_retention", out.log_retention, kDiskShare);
  in.Interval("scrub_every", out.scrub_every,
              {.low = seconds(1), .high = hours(365 * 24), .or_zero = true});
}

void ReadLog(Section& in, LogSettings& out) {
  in.OneOf("level", out.level, kLogLevels);
  in.OneOf("format", out.format, kLogFormats);
  in.Text("file", out.file, kPathOrNothing);
  in.OneOf("keys", out.keys, kLogKeys);
  in.Interval("slow", out.slow, {.low = milliseconds(1), .high = hours(1), .or_zero = true});
}

void ReadDebug(Section& in, DebugSettings& out) {
  in.OneOf("reflection", out.reflection, kReflections);
  in.Refuse("channelz", kObsoleteKey);
}

void ReadPolicy(Section& in, AccessPolicy& out) {
  in.Each("rules", out.rules, ReadRule).Required();
  in.Each("users", out.users, ReadUser);
  in.Texts("revoked", out.revoked, kRevocation);
}

}  // namespace

void ReadNode(Section& in, NodeEntry& out) {
  in.Text("name", out.name, kNodeName).Required();
  in.Address("address", out.address, AddressUse::kDial).Required();
  ReadNodeOptions(in, out.options);
}

void ReadRule(Section& in, AuthRule& out) {
  in.Text("identity", out.identity, kIdentity).Required();
  in.SomeOf("allow", out.allow, kPermissions).Required();
  in.Text("prefix", out.prefix, kKeyPrefix).HideDefault();
}

void ReadUser(Section& in, RespUser& out) {
  in.Text("name", out.name, kLabel).Required();
  in.Text("password_sha256", out.password_sha256, kSha256).Required();
  in.OneOf("role", out.role, kUserRoles);
}

void ReadClusterFile(Section& in, ClusterFile& out) {
  in.Number("version", out.version, {1, 1}).Required();
  in.Sub("cluster", out.cluster, ReadCluster).Required();
  in.Sub("topology", out.topology, ReadTopology);
  in.Each("nodes", out.nodes, ReadNode).Required();
  in.Sub("defaults", out.defaults, ReadDefaults);
  in.Sub("tls", out.tls, ReadTls);
  in.Sub("auth", out.auth, ReadAuth);
  in.Sub("resp", out.resp, ReadResp);
  in.Sub("limits", out.limits, ReadLimits);
  in.Sub("timeouts", out.timeouts, ReadTimeouts);
  in.Sub("rebalance", out.rebalance, ReadRebalance);
  in.Sub("storage", out.storage, ReadStorage);
  in.Sub("log", out.log, ReadLog);
  in.Sub("debug", out.debug, ReadDebug);
}

ParseResult Parse(std::string_view text, ParseOptions options) {
  YamlTree tree = ReadYaml(text);
  if (!tree.root) return {std::nullopt, std::move(tree.errors)};

  Reading reading;
  ClusterFile file;
  if (tree.root->kind == YamlNode::Kind::kNull) {
    reading.Error({}, "the file is empty; see a commented one with: kvd --print-config=sample");
  } else if (tree.root->kind != YamlNode::Kind::kMap) {
    reading.Error(tree.root->place, "a cluster file is a map of keys, beginning with: version: 1");
  } else {
    Section(reading, &*tree.root, "").ReadAll(file, ReadClusterFile);
    CheckRules(file, options.joins || file.cluster.id, reading);
  }
  ParseResult result{std::nullopt, reading.TakeDiagnostics()};
  Sort(result.diagnostics);
  if (!HasErrors(result.diagnostics)) result.file = std::move(file);
  return result;
}

ParsedPolicy ParsePolicy(std::string_view text) {
  YamlTree tree = ReadYaml(text);
  if (!tree.root) return {std::nullopt, std::move(tree.errors)};

  Reading reading;
  AccessPolicy policy{.is_adopted = true};
  if (tree.root->kind == YamlNode::Kind::kMap) {
    Section(reading, &*tree.root, "").ReadAll(policy, ReadPolicy);
  } else {
    reading.Error({}, "expected the keys rules, users and revoked, as in: kvctl access export");
  }
  ParsedPolicy result{std::nullopt, reading.TakeDiagnostics()};
  Sort(result.diagnostics);
  if (!HasErrors(result.diagnostics)) result.policy = std::move(policy);
  return result;
}

std::optional<std::string> WhyMalformed(const AccessPolicy& policy) {
  std::optional<std::string> why;
  const auto check = [&why](std::string_view what, std::string_view text, const TextForm& form) {
    if (why || form.accepts(text)) return;
    why = fmt::format("{} {} must be {}", what, InQuotes(text), form.description);
  };
  for (const AuthRule& rule : policy.rules) {
    check("the identity", rule.identity, kIdentity);
    check("the prefix", rule.prefix, kKeyPrefix);
  }
  for (const RespUser& user : policy.users) {
    check("the user", user.name, kLabel);
    check("password_sha256", user.password_sha256, kSha256);
  }
  for (const std::string& revoked : policy.revoked) check("the revoked", revoked, kRevocation);
  return why;
}

}  // namespace kvd::config

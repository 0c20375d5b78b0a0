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

// The Read functions below define the schema. Each reads one section, in the order of the file.

template <typename To, typename From>
void Set(To& to, std::optional<From> from) {
  if (from) to = *std::move(from);
}

void ReadCluster(Section in, ClusterSettings& out) {
  Set(out.name, in.Text("name", kClusterName));
  in.Require("name");
  Set(out.id, in.Parsed<Uuid>("id", KeyKind::kText, ParseUuid));
  Set(out.partitions, in.Number("partitions", {kMinPartitions, kMaxPartitions}));
  Set(out.replication, in.Number("replication", {1, kMaxReplication}));
  Set(out.first_index, in.LargeNumber("first_index", 0, kMaxFirstIndex));
  in.End();
}

void ReadTopology(Section in, TopologySettings& out) {
  Set(out.heartbeat_interval,
      in.Interval("heartbeat_interval", {milliseconds(20), milliseconds(200)}));
  Set(out.remove_after,
      in.Interval("remove_after", {.low = seconds(1), .high = hours(24 * 30), .or_zero = true}));
  Set(out.handback_after, in.Interval("handback_after", {seconds(0), minutes(10)}));
  in.Ignore("voters", "auto");
  in.End();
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
  Set(out.peer_address, in.Address("peer_address", AddressUse::kDial));
  Set(out.listen, in.Address("listen", AddressUse::kBind));
  Set(out.peer_listen, in.Address("peer_listen", AddressUse::kBind));
  Set(out.http_listen, in.Parsed<HttpListen>("http_listen", KeyKind::kAddress, HttpListen::Parse));
  Set(out.resp_listen, in.Parsed<RespListen>("resp_listen", KeyKind::kAddress, RespListen::Parse));
  Set(out.resp_advertise, in.Address("resp_advertise", AddressUse::kDial));
  Set(out.sentinel_listen,
      in.Parsed<RespListen>("sentinel_listen", KeyKind::kAddress, RespListen::Parse));
  Set(out.data_dir, in.Text("data_dir", kPath));
  Set(out.zone, in.Text("zone", kLabel));
  Set(out.shards, in.Number("shards", {0, 64}));
  RefuseClusterWideKeys(in);
}

void ReadNode(Section in, NodeEntry& out) {
  Set(out.name, in.Text("name", kNodeName));
  in.Require("name");
  Set(out.address, in.Address("address", AddressUse::kDial));
  in.Require("address");
  ReadNodeOptions(in, out.options);
  in.End();
}

void ReadDefaults(Section in, NodeOptions& out) {
  for (const char* key : {"name", "address"}) {
    in.Refuse(key, "is each node's own: it belongs under 'nodes'");
  }
  ReadNodeOptions(in, out);
  in.End();
}

void ReadTls(Section in, TlsSettings& out) {
  Set(out.mode, in.OneOf("mode", kTlsModes));
  Set(out.allow_insecure, in.Boolean("allow_insecure"));
  Set(out.ca_file, in.Text("ca_file", kPath));
  Set(out.cert_file, in.Text("cert_file", kPath));
  Set(out.key_file, in.Text("key_file", kPath));
  Set(out.uri_prefix, in.Text("uri_prefix", kUriPrefix));
  in.End();
}

void ReadRule(Section in, AuthRule& out) {
  Set(out.identity, in.Text("identity", kIdentity));
  in.Require("identity");
  out.allow = in.SomeOf("allow", kPermissions);
  in.Require("allow");
  Set(out.prefix, in.Text("prefix", kKeyPrefix));
  in.End();
}

void ReadAuth(Section in, AuthSettings& out) {
  for (Section& rule : in.Each("rules")) ReadRule(std::move(rule), out.rules.emplace_back());
  out.revoked = in.Texts("revoked", kRevocation);
  Set(out.emergency_admin, in.Text("emergency_admin", kOneIdentity));
  in.End();
}

void ReadUser(Section in, RespUser& out) {
  Set(out.name, in.Text("name", kLabel));
  in.Require("name");
  Set(out.password_sha256, in.Text("password_sha256", kSha256));
  in.Require("password_sha256");
  Set(out.role, in.OneOf("role", kUserRoles));
  in.End();
}

void ReadResp(Section in, RespSettings& out) {
  Set(out.order, in.OneOf("order", kRespOrders));
  Set(out.databases, in.Number("databases", {1, kMaxRespDatabases}));
  Set(out.sentinel_name, in.Text("sentinel_name", kLabel));
  Set(out.shared_master, in.Boolean("shared_master"));
  Set(out.keyspace_events, in.Text("keyspace_events", kKeyspaceFlags));
  Set(out.scripts, in.Boolean("scripts"));
  Set(out.allow_unfixed_lua, in.Boolean("allow_unfixed_lua"));
  Set(out.script_errors, in.OneOf("script_errors", kScriptErrors));
  Set(out.script_time, in.Interval("script_time", {milliseconds(20), seconds(5)}));
  Set(out.max_command_bytes, in.Size("max_command_bytes", {64 * kMiB, 256 * kMiB}));
  Set(out.max_value_bytes, in.Size("max_value_bytes", {1, 128 * kMiB}));
  Set(out.page_bytes, in.Size("page_bytes", {64, 64 * kKiB}));
  Set(out.hash_pages_above, in.Size("hash_pages_above", {0, 4 * kMiB}));
  for (Section& user : in.Each("users")) ReadUser(std::move(user), out.users.emplace_back());
  in.End();
}

void ReadLimits(Section in, LimitSettings& out) {
  Set(out.max_key_bytes, in.Size("max_key_bytes", {1, 4 * kKiB}));
  const auto max_value_bytes = in.Size("max_value_bytes", {1, 4 * kMiB});
  Set(out.max_value_bytes, max_value_bytes);
  out.has_max_value_bytes = max_value_bytes.has_value();
  Set(out.max_inflight_bytes, in.Size("max_inflight_bytes", {8 * kMiB, kTiB}));
  Set(out.max_connections, in.Number("max_connections", {1, 1'000'000}));
  Set(out.max_watches, in.Number("max_watches", {0, 1'000'000}));
  Set(out.large_collections, in.Boolean("large_collections"));
  in.End();
}

void ReadTimeouts(Section in, TimeoutSettings& out) {
  Set(out.request, in.Interval("request", {milliseconds(1), hours(1)}));
  Set(out.request_max, in.Interval("request_max", {milliseconds(1), hours(1)}));
  Set(out.peer_connect, in.Interval("peer_connect", {milliseconds(10), minutes(1)}));
  Set(out.drain_delay, in.Interval("drain_delay", {seconds(0), minutes(10)}));
  Set(out.drain_grace, in.Interval("drain_grace", {seconds(0), minutes(10)}));
  in.End();
}

void ReadRebalance(Section in, RebalanceSettings& out) {
  Set(out.max_bytes_per_second, in.Size("max_bytes_per_second", {64 * kKiB, kTiB}));
  Set(out.max_concurrent, in.Number("max_concurrent", {1, 64}));
  in.End();
}

void ReadStorage(Section in, StorageSettings& out) {
  Set(out.block_cache, in.Size("block_cache", {kMiB, 16 * kTiB}));
  Set(out.write_buffer, in.Size("write_buffer", {kMiB, kGiB}));
  Set(out.compression, in.OneOf("compression", kCompressions));
  Set(out.min_free, in.Parsed<DiskShare>("min_free", KeyKind::kShare, ParseDiskShare));
  Set(out.log_retention, in.Parsed<DiskShare>("log_retention", KeyKind::kShare, ParseDiskShare));
  Set(out.scrub_every,
      in.Interval("scrub_every", {.low = seconds(1), .high = hours(365 * 24), .or_zero = true}));
  in.End();
}

void ReadLog(Section in, LogSettings& out) {
  Set(out.level, in.OneOf("level", kLogLevels));
  Set(out.format, in.OneOf("format", kLogFormats));
  Set(out.file, in.Text("file", kPathOrNothing));
  Set(out.keys, in.OneOf("keys", kLogKeys));
  Set(out.slow, in.Interval("slow", {.low = milliseconds(1), .high = hours(1), .or_zero = true}));
  in.End();
}

void ReadDebug(Section in, DebugSettings& out) {
  Set(out.reflection, in.OneOf("reflection", kReflections));
  in.Ignore("channelz", "false");
  in.End();
}

void ReadFile(Section in, ClusterFile& out) {
  Set(out.version, in.Number("version", {1, 1}));
  in.Require("version");
  ReadCluster(in.Sub("cluster"), out.cluster);
  in.Require("cluster");
  ReadTopology(in.Sub("topology"), out.topology);
  for (Section& node : in.Each("nodes")) ReadNode(std::move(node), out.nodes.emplace_back());
  in.Require("nodes");
  ReadDefaults(in.Sub("defaults"), out.defaults);
  ReadTls(in.Sub("tls"), out.tls);
  ReadAuth(in.Sub("auth"), out.auth);
  ReadResp(in.Sub("resp"), out.resp);
  ReadLimits(in.Sub("limits"), out.limits);
  ReadTimeouts(in.Sub("timeouts"), out.timeouts);
  ReadRebalance(in.Sub("rebalance"), out.rebalance);
  ReadStorage(in.Sub("storage"), out.storage);
  ReadLog(in.Sub("log"), out.log);
  ReadDebug(in.Sub("debug"), out.debug);
  in.End();
}

void ReadPolicy(Section in, AccessPolicy& out) {
  for (Section& rule : in.Each("rules")) ReadRule(std::move(rule), out.rules.emplace_back());
  in.Require("rules");
  for (Section& user : in.Each("users")) ReadUser(std::move(user), out.users.emplace_back());
  out.revoked = in.Texts("revoked", kRevocation);
  in.End();
}

}  // namespace

std::vector<KnownKey> KnownKeys() {
  Reading reading(/*describing=*/true);
  ClusterFile nothing;
  ReadFile(Section(reading, nullptr, ""), nothing);
  return reading.TakeKeys();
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
    ReadFile(Section(reading, &*tree.root, ""), file);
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
    ReadPolicy(Section(reading, &*tree.root, ""), policy);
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

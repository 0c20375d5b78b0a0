// The parsed cluster file. This YAML file is copied unchanged to every node, and describes the
// cluster, its founding nodes and their settings. This module validates the file (parse.h), reports
// errors (diagnostic.h), finds the entry of this process (which_node.h), merges that node's
// settings (node_settings.h), and prints them (print.h).
//
// The members below are the keys of the file, with the built-in defaults. A member is optional if
// omitting the key has a meaning of its own.
//
// Pure, except for load.h. Threading: values; share as shared_ptr<const ClusterFile>.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "common/uuid.h"
#include "config/access.h"
#include "config/choices.h"
#include "config/host_port.h"
#include "config/units.h"

namespace kvd::config {

inline constexpr uint32_t kDefaultReplication = 3;
inline constexpr uint32_t kMinPartitions = 16;
inline constexpr uint32_t kMaxPartitions = 16384;
inline constexpr size_t kMaxNodes = 1000;

// The largest cluster.first_index. Versions count up from there, and JSON numbers are exact only up
// to 2^53, so this limit leaves room for 2^52 versions.
inline constexpr uint64_t kMaxFirstIndex = uint64_t{1} << 52U;

// The `cluster:` section. It is the same on all nodes, and fixed when the cluster is founded.
struct ClusterSettings {
  std::string name;
  std::optional<Uuid> id;  // The cluster's id. If set, the node joins and never founds a cluster.
  uint32_t partitions = 256;
  std::optional<uint32_t> replication;  // Replicas per key. Unset: 3, once enough nodes exist.
  uint64_t first_index = 0;             // The versions of all values are greater than this.

  [[nodiscard]] uint32_t copies() const { return replication.value_or(kDefaultReplication); }

  friend bool operator==(const ClusterSettings&, const ClusterSettings&) = default;
};

// The `topology:` section. Each node uses the values in its own copy of the file.
struct TopologySettings {
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  // A node that has been down for this long is removed from the cluster. 0 means never.
  Duration remove_after = std::chrono::minutes(5);
  Duration handback_after = std::chrono::seconds(10);

  friend bool operator==(const TopologySettings&, const TopologySettings&) = default;
};

// The address of /metrics, /livez and /readyz. HTTP is disabled if `at` is unset.
struct HttpListen {
  std::optional<HostPort> at;

  // Like HostPort::Parse(), but "" disables HTTP.
  [[nodiscard]] static StatusOr<HttpListen> Parse(std::string_view text);

  friend bool operator==(const HttpListen&, const HttpListen&) = default;
};

// The address for Redis clients, which is disabled in the same way.
using RespListen = HttpListen;

// The options of one node (in `nodes:`) or of all nodes (in `defaults:`). In a path, ${node} stands
// for the name of the node.
struct NodeOptions {
  std::optional<HostPort> peer_address;
  std::optional<HostPort> listen;
  std::optional<HostPort> peer_listen;
  std::optional<HttpListen> http_listen;
  std::optional<RespListen> resp_listen;
  std::optional<HostPort> resp_advertise;
  std::optional<RespListen> sentinel_listen;
  std::optional<std::string> data_dir;
  std::optional<std::string> zone;
  std::optional<uint32_t> shards;

  friend bool operator==(const NodeOptions&, const NodeOptions&) = default;
};

struct NodeEntry {
  std::string name;
  HostPort address;
  NodeOptions options;

  friend bool operator==(const NodeEntry&, const NodeEntry&) = default;
};

struct TlsSettings {
  TlsMode mode = TlsMode::kDisabled;
  // Permits plaintext, and clients without a certificate, on addresses other than loopback.
  bool allow_insecure = false;
  std::string ca_file;  // CA certificate path, ${node} not yet expanded. Empty: not given.
  std::string cert_file;
  std::string key_file;
  std::optional<std::string> uri_prefix;

  friend bool operator==(const TlsSettings&, const TlsSettings&) = default;
};

struct AuthSettings {
  std::vector<AuthRule> rules;

  // These two count even if the cluster holds the rules.
  std::vector<std::string> revoked = {};  // As in AccessPolicy.
  std::string emergency_admin = {};       // An identity that has the right `admin`; empty: none.

  friend bool operator==(const AuthSettings&, const AuthSettings&) = default;
};

inline constexpr uint32_t kMaxRespDatabases = 16;

// Whether `text` is a value of Redis' notify-keyspace-events.
[[nodiscard]] constexpr bool AreKeyspaceFlags(std::string_view text) {
  return text.size() <= 64 && text.find_first_not_of("AKEg$lshzxetmdn") == std::string_view::npos;
}

// The `resp:` section, for the port at resp_listen.
struct RespSettings {
  RespOrder order = RespOrder::kStrict;
  std::vector<RespUser> users;
  std::optional<uint32_t> databases;  // The default depends on when the cluster was founded.
  std::string sentinel_name;          // Empty: nodes do not answer as Sentinels.
  bool shared_master = true;
  std::string keyspace_events = "AKE";
  bool scripts = true;
  bool allow_unfixed_lua = false;
  ScriptErrors script_errors = ScriptErrors::kKeep;
  Duration script_time = std::chrono::seconds(1);
  uint64_t max_command_bytes = 64 * kMiB;
  std::optional<uint64_t> max_value_bytes = {};  // The default depends on limits.max_value_bytes.
  uint64_t page_bytes = 2 * kKiB;
  std::optional<uint64_t> hash_pages_above = {};  // Unset: limits.max_value_bytes.

  friend bool operator==(const RespSettings&, const RespSettings&) = default;
};

struct LimitSettings {
  uint64_t max_key_bytes = 4 * kKiB;
  uint64_t max_value_bytes = kMiB;
  bool has_max_value_bytes = false;  // The file names it, so it is the default of resp's too.
  uint64_t max_inflight_bytes = 256 * kMiB;
  uint32_t max_connections = 4096;
  uint32_t max_watches = 20000;
  std::optional<bool> large_collections = {};  // For the default, see node::AllowsParts().

  friend bool operator==(const LimitSettings&, const LimitSettings&) = default;
};

struct TimeoutSettings {
  Duration request = std::chrono::seconds(2);  // Applies to requests without a deadline.
  Duration request_max = std::chrono::seconds(30);
  Duration peer_connect = std::chrono::seconds(5);  // Covers TCP, TLS and the first reply.
  Duration drain_delay = std::chrono::seconds(5);
  Duration drain_grace = std::chrono::seconds(20);

  friend bool operator==(const TimeoutSettings&, const TimeoutSettings&) = default;
};

// The `rebalance:` section: limits on copying replicas between nodes. They apply to each node.
struct RebalanceSettings {
  uint64_t max_bytes_per_second = 16 * kMiB;
  uint32_t max_concurrent = 2;

  friend bool operator==(const RebalanceSettings&, const RebalanceSettings&) = default;
};

// Disk space, as a percentage or a size. One of the two is zero.
struct DiskShare {
  uint32_t percent = 5;
  uint64_t bytes = 0;

  [[nodiscard]] uint64_t Of(uint64_t capacity) const {
    return bytes != 0 ? bytes : capacity / 100 * percent;
  }

  friend bool operator==(const DiskShare&, const DiskShare&) = default;
};

struct StorageSettings {
  uint64_t block_cache = 256 * kMiB;
  uint64_t write_buffer = 32 * kMiB;
  Compression compression = Compression::kLz4;
  DiskShare min_free;
  DiskShare log_retention;
  Duration scrub_every = std::chrono::hours(7 * 24);  // 0: never.

  friend bool operator==(const StorageSettings&, const StorageSettings&) = default;
};

struct LogSettings {
  LogLevel level = LogLevel::kInfo;
  LogFormat format = LogFormat::kAuto;
  std::string file;  // The path of the log file; empty: stderr.
  LogKeys keys = LogKeys::kHashed;
  // Operations that take at least this long are logged. 0 disables this.
  Duration slow = std::chrono::milliseconds(500);

  friend bool operator==(const LogSettings&, const LogSettings&) = default;
};

struct DebugSettings {
  // With kAuto, gRPC reflection is served only if the node listens on loopback or uses mutual TLS.
  Reflection reflection = Reflection::kAuto;

  friend bool operator==(const DebugSettings&, const DebugSettings&) = default;
};

// The whole cluster file. Only a ClusterFile that Parse() returned is known to be valid.
struct ClusterFile {
  uint32_t version = 1;  // The schema version.
  ClusterSettings cluster;
  TopologySettings topology;
  std::vector<NodeEntry> nodes;  // The `nodes:` list, which has at least one entry.
  NodeOptions defaults;
  TlsSettings tls;
  AuthSettings auth;
  RespSettings resp;
  LimitSettings limits;
  TimeoutSettings timeouts;
  RebalanceSettings rebalance;
  StorageSettings storage;
  LogSettings log;
  DebugSettings debug;

  friend bool operator==(const ClusterFile&, const ClusterFile&) = default;
};

}  // namespace kvd::config

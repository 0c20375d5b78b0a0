// The settings of one node, merged from its entry in the file and the defaults. Precedence: flag or
// environment (the overrides) > nodes[] > defaults > built-in. Cluster-wide settings are in
// ClusterFile and cannot be overridden.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "config/cluster_file.h"

namespace kvd::config {

inline constexpr uint16_t kPeerPortOffset = 1;
inline constexpr uint16_t kHttpPortOffset = 80;

// Settings from flags and environment variables. Where both were given, this holds the flag.
struct Overrides {
  std::optional<std::string> data_dir = std::nullopt;
  std::optional<HostPort> listen = std::nullopt;
  std::optional<HostPort> peer_listen = std::nullopt;
  std::optional<HttpListen> http_listen = std::nullopt;
  std::optional<RespListen> resp_listen = std::nullopt;
  std::optional<LogLevel> log_level = std::nullopt;
  std::optional<LogFormat> log_format = std::nullopt;
};

struct NodeSettings {
  std::string name;
  HostPort address;                         // The address that clients dial.
  HostPort peer_address;                    // Dialled by other nodes. Default: address, port + 1.
  HostPort listen;                          // Bind address for clients. Default: address.
  HostPort peer_listen;                     // Bind address for other nodes. Default: peer_address.
  std::optional<HostPort> http_listen;      // Unset: no HTTP. Default: 127.0.0.1, client port + 80.
  std::optional<HostPort> resp_listen;      // Bind address for Redis clients. Default: none.
  std::optional<HostPort> resp_advertise;   // What it names as a Sentinel.
  std::optional<HostPort> sentinel_listen;  // Bind address of a pure Sentinel. Default: none.
  std::string data_dir;                     // Default: /var/lib/kvd/NAME.
  // The node's failure domain, such as a rack. If empty, the node is a failure domain by itself.
  std::string zone;
  uint32_t shards = 0;  // Threads that run partitions. 0: derived from the CPUs.
  std::string ca_file;  // The TLS paths are empty if not given.
  std::string cert_file;
  std::string key_file;
  std::string uri_prefix;  // The prefix of the cluster's certificate URIs. Default: kvd://CLUSTER/.
  LogLevel log_level = LogLevel::kInfo;
  LogFormat log_format = LogFormat::kAuto;

  friend bool operator==(const NodeSettings&, const NodeSettings&) = default;
};

// Computes the effective settings of the node file.nodes[node_index].
// REQUIRES: `node_index` is in range, and `file` was returned by Parse().
[[nodiscard]] NodeSettings Resolve(const ClusterFile& file, size_t node_index,
                                   const Overrides& overrides = {});

// The prefix of this cluster's certificate URIs: tls.uri_prefix, or by default kvd://CLUSTER/.
[[nodiscard]] std::string UriPrefixOf(const ClusterFile& file);

// Checks the rules that overrides can break: no unprotected port on a non-loopback address, and no
// two listeners on one port. Always OK without overrides.
[[nodiscard]] Status CheckOverridden(const ClusterFile& file, const NodeSettings& settings);

// Returns why the node may not serve Redis clients where it would; nullopt if it may. Off loopback
// they have to use TLS and to authenticate, unless the file allows what is insecure.
[[nodiscard]] std::optional<std::string> WhyRespIsExposed(const ClusterFile& file,
                                                          const NodeSettings& settings);

// Returns a message if other machines could use the node's gRPC port with TLS but without a
// certificate, and the file does not allow what is insecure.
[[nodiscard]] std::optional<std::string> WhyGrpcIsExposed(const ClusterFile& file,
                                                          const NodeSettings& settings);

// An address that a node binds, and its key, such as "peer_listen".
struct Listener {
  std::string key;
  HostPort at;
};
[[nodiscard]] std::vector<Listener> Listeners(const NodeSettings& settings);

// Whether `a` and `b` cannot both be bound: they have the same nonzero port, and their hosts are
// equal or one of them is a wildcard.
[[nodiscard]] bool Clash(const HostPort& a, const HostPort& b);

}  // namespace kvd::config

#include "config/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <bit>
#include <map>
#include <set>

#include "common/text.h"
#include "config/access_rules.h"
#include "config/identity_pattern.h"
#include "config/node_settings.h"
#include "config/rule_comparison.h"

namespace kvd::config {
namespace {

std::string PathOf(size_t node, std::string_view key) {
  return fmt::format("nodes[{}].{}", node, key);
}

Place PlaceOfNodeKey(size_t node, const std::string& key, Reading& reading) {
  const std::string own = PathOf(node, key);
  return reading.PlaceOf(reading.Given(own) ? own : "defaults." + key);
}

std::string InWords(const std::vector<std::string>& names) {
  constexpr size_t kMaxNamed = 4;
  if (names.size() == 1) return names.front();
  if (names.size() <= kMaxNamed) {
    return fmt::format("{} and {}", fmt::join(names.begin(), names.end() - 1, ", "), names.back());
  }
  return fmt::format("{}, {} and {} more", names[0], names[1], names.size() - 2);
}

std::string Nodes(size_t count) {
  return count == 1 ? "1 node is" : fmt::format("{} nodes are", count);
}

void CheckCounts(const ClusterFile& file, bool cluster_exists, Reading& reading) {
  const size_t nodes = file.nodes.size();
  if (nodes == 0) {
    if (reading.Given("nodes")) reading.Error(reading.PlaceOf("nodes"), "nodes lists no node");
    return;
  }
  if (nodes > kMaxNodes) {
    reading.Error(reading.PlaceOf("nodes"),
                  fmt::format("nodes lists {}, at most {} are supported", nodes, kMaxNodes));
  }
  if (cluster_exists) return;
  if (file.cluster.replication && *file.cluster.replication > nodes) {
    reading.Error(reading.PlaceOf("cluster.replication"),
                  fmt::format("cluster.replication is {} but only {} listed",
                              *file.cluster.replication, Nodes(nodes)));
  }
}

void CheckPartitions(const ClusterFile& file, Reading& reading) {
  const uint32_t partitions = file.cluster.partitions;
  const Place place = reading.PlaceOf("cluster.partitions");
  if (!std::has_single_bit(partitions)) {
    reading.Error(place,
                  fmt::format("cluster.partitions is {}, must be a power of two, like {} or "
                              "{}",
                              partitions, std::bit_floor(partitions), std::bit_ceil(partitions)));
    return;
  }
  // Some nodes own one partition more than the others, which matters if that is over a tenth more.
  const size_t nodes = file.nodes.size();
  if (nodes == 0 || partitions % nodes == 0 || partitions / nodes >= 10) return;
  // Recommend 100 partitions per node, rounded down to a power of two: 256 for 3 nodes.
  const auto wanted = std::min<size_t>(kMaxPartitions, std::bit_floor(100 * nodes));
  if (partitions >= wanted) return;
  reading.Warn(place, fmt::format("cluster.partitions is {}, too few to spread evenly over {}; "
                                  "it cannot be changed later: write {} or more",
                                  partitions, Plural(nodes, "node"), wanted));
}

void CheckNames(const ClusterFile& file, Reading& reading) {
  std::map<std::string_view, size_t> first;
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    const std::string& name = file.nodes[i].name;
    if (name.empty()) continue;
    const auto [it, fresh] = first.try_emplace(name, i);
    if (fresh) continue;
    const Place other = reading.PlaceOf(PathOf(it->second, "name"));
    reading.Error(
        reading.PlaceOf(PathOf(i, "name")),
        fmt::format("two nodes are called '{}' (first at {}:{})", name, other.line, other.column));
  }
}

void CheckZones(const ClusterFile& file, Reading& reading) {
  if (file.nodes.size() < 2) return;
  std::set<std::string> zones;
  std::vector<std::string> names;
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    const auto& own = file.nodes[i].options.zone;
    zones.insert(own ? *own : file.defaults.zone.value_or(""));
    names.push_back(file.nodes[i].name);
  }
  if (zones.size() > 1 || zones.begin()->empty()) return;
  reading.Warn(reading.PlaceOf("nodes"),
               fmt::format("{} share zone '{}': its loss stops every partition", InWords(names),
                           *zones.begin()));
}

// Checks that the default ports derived from the node's address are at most 65535.
bool CheckDerivedPorts(const ClusterFile& file, size_t node, Reading& reading) {
  const NodeEntry& entry = file.nodes[node];
  const bool peer_given = entry.options.peer_address || file.defaults.peer_address;
  const bool http_given = entry.options.http_listen || file.defaults.http_listen;
  const auto fits = [&](uint16_t offset, bool given, std::string_view key) {
    if (given || entry.address.port + offset <= 65535) return true;
    reading.Error(reading.PlaceOf(PathOf(node, "address")),
                  fmt::format("{} of {} would be port {} + {}, which is no port; write {}", key,
                              entry.name, entry.address.port, offset, key));
    return false;
  };
  const bool peer_fits = fits(kPeerPortOffset, peer_given, "peer_address");
  return fits(kHttpPortOffset, http_given, "http_listen") && peer_fits;
}

// One address of a node. `key` is the name of the setting that it comes from, such as "listen".
struct Endpoint {
  size_t node = 0;
  std::string key;
  HostPort at;
};

// Detects port conflicts between two nodes, or between two addresses of one node.
class PortBook {
 public:
  PortBook(const ClusterFile& file, Reading& reading) : file_(file), reading_(reading) {}

  void Add(size_t node, const NodeSettings& settings) {
    for (const Endpoint& each : {Endpoint{node, "address", settings.address},
                                 Endpoint{node, "peer_address", settings.peer_address}}) {
      const auto [it, fresh] = dialled_.try_emplace(each.at, each);
      if (!fresh) return Report(each, it->second);
    }
    // Nodes on the same machine share its ports. All loopback addresses count as one machine.
    const std::string machine = settings.address.is_loopback() ? "" : settings.address.host;
    for (Listener& listener : Listeners(settings)) {
      const Endpoint each{node, std::move(listener.key), std::move(listener.at)};
      std::vector<Endpoint>& others = bound_[{machine, each.at.port}];
      for (const Endpoint& other : others) {
        if (Clash(each.at, other.at)) return Report(each, other);
      }
      others.push_back(each);
    }
  }

 private:
  [[nodiscard]] std::string Named(const Endpoint& each) const {
    return fmt::format("{} of {}", each.key, file_.nodes[each.node].name);
  }

  void Report(const Endpoint& each, const Endpoint& other) {
    const std::string own = PathOf(each.node, each.key);
    const std::string shared = "defaults." + each.key;
    const bool from_defaults = !reading_.Given(own) && reading_.Given(shared);
    reading_.Error(reading_.PlaceOf(from_defaults ? shared : own),
                   fmt::format("{} is {}, which clashes with {} ({}); give them different ports",
                               Named(each), each.at.ToString(), Named(other), other.at.ToString()));
  }

  const ClusterFile& file_;
  Reading& reading_;
  std::map<HostPort, Endpoint> dialled_;
  std::map<std::pair<std::string, uint16_t>, std::vector<Endpoint>> bound_;
};

void CheckPorts(const ClusterFile& file, Reading& reading) {
  if (file.nodes.size() > kMaxNodes) return;
  PortBook book(file, reading);
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    if (file.nodes[i].address.port == 0) continue;
    if (CheckDerivedPorts(file, i, reading)) book.Add(i, Resolve(file, i));
  }
}

// Nodes on the same machine must not share a data directory.
void CheckDataDirs(const ClusterFile& file, Reading& reading) {
  std::map<std::pair<std::string, std::string>, size_t> first;
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    if (file.nodes[i].address.port == 0) continue;
    const NodeSettings settings = Resolve(file, i);
    const std::string machine = settings.address.is_loopback() ? "" : settings.address.host;
    const auto [it, fresh] = first.try_emplace({machine, settings.data_dir}, i);
    if (fresh || settings.name == file.nodes[it->second].name) continue;
    reading.Error(PlaceOfNodeKey(i, "data_dir", reading),
                  fmt::format("{} and {} are on one host and share data_dir '{}'; write ${{node}} "
                              "in it",
                              file.nodes[it->second].name, settings.name, settings.data_dir));
  }
}

constexpr std::string_view kHowToUseTls = R"(Write this as the file's section tls:

tls:
  mode: mutual
  ca_file: /etc/kvd/tls/ca.pem
  cert_file: /etc/kvd/tls/${node}.pem
  key_file: /etc/kvd/tls/${node}.key

Then give the file to kvctl cert init, which makes the certificates.
)";

void CheckPlaintext(const ClusterFile& file, Reading& reading) {
  if (file.tls.mode != TlsMode::kDisabled || file.tls.allow_insecure) return;
  if (!reading.Sound("tls.mode") || !reading.Sound("tls.allow_insecure")) return;
  std::vector<std::string> exposed;
  Place place;
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    if (file.nodes[i].address.port == 0) continue;
    const NodeSettings settings = Resolve(file, i);
    if (settings.address.is_loopback() && settings.peer_address.is_loopback() &&
        settings.listen.is_loopback() && settings.peer_listen.is_loopback()) {
      continue;
    }
    if (exposed.empty()) place = reading.PlaceOf(PathOf(i, "address"));
    exposed.push_back(settings.name);
  }
  if (exposed.empty()) return;
  reading.Error(place,
                fmt::format("{} would speak plaintext on addresses that are not loopback; set "
                            "tls.mode: mutual, or write tls.allow_insecure: true",
                            InWords(exposed)));
  reading.Hint(kHowToUseTls);
}

void CheckAuthentication(const ClusterFile& file, Reading& reading) {
  if (!reading.Sound("tls.mode") || !reading.Sound("tls.allow_insecure")) return;
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    const NodeSettings node = Resolve(file, i);
    if (const auto open = WhyGrpcIsExposed(file, node)) {
      return reading.Error(reading.PlaceOf("tls.mode"), *open);
    }
    const auto why = WhyRespIsExposed(file, node);
    if (!why) continue;
    const bool is_local = node.resp_listen && node.resp_listen->is_loopback();
    return reading.Error(PlaceOfNodeKey(i, is_local ? "sentinel_listen" : "resp_listen", reading),
                         *why);
  }
}

void CheckSentinels(const ClusterFile& file, Reading& reading) {
  if (!reading.Sound("resp.sentinel_name")) return;
  for (size_t i = 0; i < file.nodes.size(); ++i) {
    const NodeSettings node = Resolve(file, i);
    if (!node.sentinel_listen || (node.resp_listen && !file.resp.sentinel_name.empty())) continue;
    return reading.Error(PlaceOfNodeKey(i, "sentinel_listen", reading),
                         fmt::format("the Sentinel of {} has no master to name; set {}", node.name,
                                     node.resp_listen ? "resp.sentinel_name" : "its resp_listen"));
  }
}

void CheckTls(const ClusterFile& file, Reading& reading) {
  const TlsSettings& tls = file.tls;
  const auto is_given = [&](std::string_view key) {
    return reading.Given(fmt::format("tls.{}", key));
  };
  if (!is_given("mode")) {
    for (const char* key : {"ca_file", "cert_file", "key_file"}) {
      if (!is_given(key)) continue;
      reading.Error(reading.PlaceOf("tls"),
                    fmt::format("tls.{} is given but tls.mode is not; write mode: mutual", key));
      return;
    }
  }
  if (tls.mode == TlsMode::kDisabled) return;
  for (const char* key : {"ca_file", "cert_file", "key_file"}) {
    if (is_given(key)) continue;
    reading.Error(reading.PlaceOf("tls.mode"), fmt::format("tls.mode is {}, which needs tls.{}",
                                                           NameOf(kTlsModes, tls.mode), key));
  }
}

void CheckAuth(const ClusterFile& file, Reading& reading) {
  if (file.tls.mode == TlsMode::kMutual || !reading.Sound("tls.mode")) return;
  const auto refuse = [&](std::string_view path, std::string_view verb) {
    reading.Error(
        reading.PlaceOf(path),
        fmt::format("{} {} tls.mode: mutual; without it nobody has an identity", path, verb));
  };
  if (!file.auth.rules.empty()) refuse("auth.rules", "need");
  if (!file.auth.revoked.empty()) refuse("auth.revoked", "needs");
  if (!file.auth.emergency_admin.empty()) refuse("auth.emergency_admin", "needs");
}

// A misspelt identity would revoke nobody, and let nobody in.
void CheckNamedIdentities(const ClusterFile& file, Reading& reading) {
  if (file.cluster.name.empty() || !reading.Sound("tls.uri_prefix")) return;
  const auto check = [&](std::string_view path, const std::string& identity) {
    if (const auto why = IdentityPattern(identity).WhyNobody(UriPrefixOf(file))) {
      reading.Error(reading.PlaceOf(path),
                    fmt::format("{}: {} {}", path, InQuotes(identity), *why));
    }
  };
  for (const std::string& revoked : file.auth.revoked) check("auth.revoked", revoked);
  if (!file.auth.emergency_admin.empty()) check("auth.emergency_admin", file.auth.emergency_admin);
}

// Warns if timeouts.peer_connect is too short. The first release's sample file set it to 500 ms.
void CheckDistance(const ClusterFile& file, Reading& reading) {
  constexpr Duration kShort = std::chrono::seconds(1);
  if (file.nodes.size() < 2 || file.timeouts.peer_connect >= kShort) return;
  reading.Warn(reading.PlaceOf("timeouts.peer_connect"),
               fmt::format("timeouts.peer_connect is {}: nodes that are far apart, or busy, would "
                           "never connect; leave it out, or write {}",
                           FormatDuration(file.timeouts.peer_connect),
                           FormatDuration(TimeoutSettings{}.peer_connect)));
}

// Returns the index of the first rule that precedes rule `later` and matches all of its requests.
std::optional<size_t> CoveredBy(const std::vector<AuthRule>& rules, size_t later,
                                std::string_view uri_prefix) {
  for (size_t i = 0; i < later; ++i) {
    if (Covers(rules[i], rules[later], uri_prefix)) return i;
  }
  return std::nullopt;
}

// Warns about auth rules that can never apply. One that leaves keys open is an error.
void CheckIdleRules(const ClusterFile& file, Reading& reading) {
  if (file.cluster.name.empty() || !reading.Sound("tls.uri_prefix")) return;
  const std::string uri_prefix = UriPrefixOf(file);
  const std::vector<AuthRule>& rules = file.auth.rules;
  for (size_t i = 0; i < rules.size(); ++i) {
    const std::string path = fmt::format("auth.rules[{}].identity", i);
    if (rules[i].identity.empty()) continue;  // The parser has reported this error.
    if (const auto failure = WhyDenialFails(rules, i, uri_prefix)) {
      reading.Error(reading.PlaceOf(path), fmt::format("auth.rules[{}] {}", i, *failure));
    } else if (const auto why = IdentityPattern(rules[i].identity).WhyNobody(uri_prefix)) {
      reading.Warn(reading.PlaceOf(path), fmt::format("auth.rules[{}] fits nobody: {} {}", i,
                                                      InQuotes(rules[i].identity), *why));
    } else if (const auto earlier = CoveredBy(rules, i, uri_prefix)) {
      reading.Warn(reading.PlaceOf(path),
                   fmt::format("auth.rules[{}] never decides: auth.rules[{}] comes first and fits "
                               "all that it fits",
                               i, *earlier));
    } else if (const auto flaw = WhyMisleading(rules[i])) {
      reading.Warn(reading.PlaceOf(path), fmt::format("auth.rules[{}] {}", i, *flaw));
    }
  }
}

void CheckShare(const std::string& key, const DiskShare& share, Reading& reading) {
  if (share.percent != 0 || share.bytes == 0 || share.bytes > 100) return;
  reading.Warn(
      reading.PlaceOf(key),
      fmt::format("{0} is {1} bytes; write {1}% for a share of the disk", key, share.bytes));
}

// Warns about tiny sizes, which usually mean that the unit was forgotten.
void CheckUnits(const ClusterFile& file, Reading& reading) {
  CheckShare("storage.min_free", file.storage.min_free, reading);
  CheckShare("storage.log_retention", file.storage.log_retention, reading);
  constexpr uint64_t kTiny = 16;
  if (file.limits.max_value_bytes <= kTiny) {
    reading.Warn(reading.PlaceOf("limits.max_value_bytes"),
                 fmt::format("limits.max_value_bytes is {0} bytes, and no larger value is taken; "
                             "did you mean {0}MiB?",
                             file.limits.max_value_bytes));
  }
  if (file.limits.max_key_bytes <= kTiny) {
    reading.Warn(reading.PlaceOf("limits.max_key_bytes"),
                 fmt::format("limits.max_key_bytes is {0} bytes, and no longer key is taken; did "
                             "you mean {0}KiB?",
                             file.limits.max_key_bytes));
  }
}

void CheckTimeouts(const ClusterFile& file, Reading& reading) {
  const TimeoutSettings& timeouts = file.timeouts;
  if (timeouts.request <= timeouts.request_max) return;
  reading.Error(
      reading.PlaceOf(reading.Given("timeouts.request") ? "timeouts.request"
                                                        : "timeouts.request_max"),
      fmt::format("timeouts.request is {}, more than timeouts.request_max, {}",
                  FormatDuration(timeouts.request), FormatDuration(timeouts.request_max)));
}

}  // namespace

void CheckRules(const ClusterFile& file, bool cluster_exists, Reading& reading) {
  CheckCounts(file, cluster_exists, reading);
  CheckPartitions(file, reading);
  CheckNames(file, reading);
  CheckZones(file, reading);
  CheckPorts(file, reading);
  CheckDataDirs(file, reading);
  CheckPlaintext(file, reading);
  CheckAuthentication(file, reading);
  CheckSentinels(file, reading);
  CheckTls(file, reading);
  CheckAuth(file, reading);
  CheckNamedIdentities(file, reading);
  CheckIdleRules(file, reading);
  CheckTimeouts(file, reading);
  CheckDistance(file, reading);
  CheckUnits(file, reading);
}

}  // namespace kvd::config

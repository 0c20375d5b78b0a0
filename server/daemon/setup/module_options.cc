#include "server/daemon/setup/module_options.h"

#include <algorithm>

#include "config/node_settings.h"

namespace kvd::daemon {

topology::ClusterTerms TermsOf(const config::ClusterFile& file) {
  topology::ClusterTerms terms{.name = file.cluster.name,
                               .partitions = file.cluster.partitions,
                               .replication = file.cluster.copies(),
                               .node_names = {},
                               .first_index = file.cluster.first_index};
  for (const auto& node : file.nodes) terms.node_names.push_back(node.name);
  std::ranges::sort(terms.node_names);
  return terms;
}

std::vector<topology::Founding::Peer> PeersOf(const Setup& setup) {
  std::vector<topology::Founding::Peer> peers;
  for (size_t i = 0; i < setup.file.nodes.size(); ++i) {
    const config::NodeSettings node = config::Resolve(setup.file, i);
    if (node.name == setup.node.name) continue;
    peers.push_back({node.name, node.peer_address.ToString(), node.address.ToString()});
  }
  return peers;
}

std::vector<std::string> JoinOf(const Setup& setup) {
  std::vector<std::string> addresses;
  for (const config::HostPort& each : setup.join) addresses.push_back(each.ToString());
  return addresses;
}

node::SystemGroupOptions SystemOf(const config::ClusterFile& file) {
  return {.bytes_per_second = file.rebalance.max_bytes_per_second,
          .transfers = file.rebalance.max_concurrent,
          .removal = {.remove_after = file.topology.remove_after}};
}

node::RequestLimits LimitsOf(const config::ClusterFile& file) {
  // Raft and the applier each hold a copy of an entry that waits.
  const uint64_t unapplied_bytes = std::max(file.limits.max_inflight_bytes / 4, 16 * config::kMiB);
  return {.max_key_bytes = file.limits.max_key_bytes,
          .max_value_bytes = file.limits.max_value_bytes,
          .max_inflight_bytes = file.limits.max_inflight_bytes,
          .max_unapplied_bytes = unapplied_bytes,
          .max_watches = file.limits.max_watches,
          .request_default = file.timeouts.request,
          .request_max = file.timeouts.request_max,
          .slow = file.log.slow,
          .large_collections = file.limits.large_collections};
}

bool ServesReflection(const Setup& setup) {
  if (setup.file.debug.reflection == config::Reflection::kAuto) {
    return setup.node.listen.is_loopback() || setup.file.tls.mode == config::TlsMode::kMutual;
  }
  return setup.file.debug.reflection == config::Reflection::kOn;
}

}  // namespace kvd::daemon

#include "server/daemon/setup/reach.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <vector>

#include "common/machine/host.h"

namespace kvd::daemon {
namespace {

constexpr auto kTimeout = std::chrono::seconds(2);

machine::Addresses Find(const config::HostPort& at) {
  return machine::Host(at.host, at.port).Find(std::chrono::steady_clock::now() + kTimeout);
}

// Whether all addresses of a host name are on loopback. False if the name did not resolve.
bool AreOnLoopback(const machine::Addresses& found) {
  return found.ok() && std::ranges::all_of(*found, &machine::SocketAddress::is_loopback);
}

bool IsOnLoopback(const config::HostPort& at) {
  return AreOnLoopback(Find(at));
}

std::vector<config::HostPort> OthersOf(const Setup& setup) {
  std::vector<config::HostPort> others = setup.join;
  for (size_t i = 0; i < setup.file.nodes.size(); ++i) {
    const config::NodeSettings node = config::Resolve(setup.file, i);
    if (node.name != setup.node.name) others.push_back(node.peer_address);
  }
  return others;
}

// Returns advice on how to make the node reachable, in the cluster file or in /etc/hosts.
std::string Remedy(const config::NodeSettings& node) {
  if (node.peer_address.is_loopback()) {
    return "write an address that they reach as its address in the cluster file";
  }
  std::string listen = fmt::format(
      "write listen: \"0.0.0.0:{}\" and peer_listen: \"0.0.0.0:{}\" for it in the "
      "cluster file",
      node.listen.port, node.peer_listen.port);
  if (node.peer_listen.is_loopback()) return listen;
  return fmt::format("give {} its real address in /etc/hosts, or {}", node.peer_listen.host,
                     listen);
}

}  // namespace

std::optional<std::string> WhyNobodyGetsHere(const Setup& setup) {
  const config::NodeSettings& node = setup.node;
  const config::HostPort& at = node.peer_listen;
  const machine::Addresses found = Find(at);
  if (!AreOnLoopback(found)) return std::nullopt;
  const std::vector<config::HostPort> others = OthersOf(setup);
  const bool is_alone = others.empty() && at.is_loopback();
  if (is_alone || (!others.empty() && std::ranges::all_of(others, IsOnLoopback))) {
    return std::nullopt;
  }
  const std::string where = at.is_loopback() ? at.host
                                             : fmt::format("{}, which is {} on this machine",
                                                           at.host, found->front().ToString());
  return fmt::format("{} listens on {}: no other machine gets there; {}", node.name, where,
                     Remedy(node));
}

}  // namespace kvd::daemon

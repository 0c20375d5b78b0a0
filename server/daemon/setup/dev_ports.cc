#include "server/daemon/setup/dev_ports.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <utility>
#include <vector>

#include "common/machine/listen.h"

namespace kvd::daemon {
namespace {

// Binds a socket to a free port of `host`, and leaves it open. SO_REUSEADDR lets the node bind the
// same port, because this socket never listens.
OrFailure<config::HostPort> ReserveFreePort(const std::string& host) {
  const auto failure = [&](const char* why) {
    return ExitError{kPortInUse, fmt::format("cannot get a free port on {}: {}; stop programs that "
                                             "use many ports, or give a port other than 0",
                                             host, why)};
  };
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* at = nullptr;
  if (const int failed = getaddrinfo(host.c_str(), "0", &hints, &at); failed != 0) {
    return failure(gai_strerror(failed));
  }
  const int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  const bool is_bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                        bind(fd, at->ai_addr, at->ai_addrlen) == 0;
  const int error = errno;
  freeaddrinfo(at);
  if (is_bound) return config::HostPort{host, machine::PortOf(fd)};
  if (fd >= 0) close(fd);
  return failure(std::strerror(error));
}

// Returns the address that is `distance` ports above `first`, or a free one if `first` has port 0.
OrFailure<config::HostPort> DevPortAbove(const config::HostPort& first, int distance) {
  if (first.port == 0) return ReserveFreePort(first.host);
  return config::HostPort{first.host, static_cast<uint16_t>(first.port + distance)};
}

}  // namespace

OrFailure<NodeCommandLine> WithDevPorts(NodeCommandLine line) {
  const auto first = line.overrides.listen.value_or(config::HostPort{"127.0.0.1", kFirstDevPort});
  const auto first_resp = line.overrides.resp_listen.value_or(config::RespListen()).at;
  for (int node = 0; node < line.dev_nodes; ++node) {
    const int distance = node * kDevPortStep;
    DevPorts ports;
    KVD_ASSIGN_OR_FAIL(ports.client, DevPortAbove(first, distance));
    KVD_ASSIGN_OR_FAIL(ports.peer, DevPortAbove(first, distance + config::kPeerPortOffset));
    if (first_resp) {
      KVD_ASSIGN_OR_FAIL(ports.resp, DevPortAbove(*first_resp, distance));
    }
    line.dev_ports.push_back(std::move(ports));
  }
  return line;
}

std::string DevEndpoints(const NodeCommandLine& line) {
  std::vector<std::string> addresses;
  for (const DevPorts& ports : line.dev_ports) addresses.push_back(ports.client.ToString());
  return fmt::format("{}", fmt::join(addresses, ","));
}

std::string DescribeDevRedis(const NodeCommandLine& line) {
  std::vector<std::string> addresses;
  for (const DevPorts& ports : line.dev_ports) {
    if (ports.resp) addresses.push_back(ports.resp->ToString());
  }
  return addresses.empty() ? "" : fmt::format("redis {}\n", fmt::join(addresses, ","));
}

}  // namespace kvd::daemon

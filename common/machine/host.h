// Resolves host names with getaddrinfo(), which uses the hosts file, mDNS, LDAP and DNS in the
// configured order. kvd resolves all names that it connects to here. gRPC would query DNS directly,
// so it is only given addresses.
//
// Threading: values; a Host is confined to its owner.
#pragma once

#include <sys/socket.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <string>
#include <vector>

#include "common/status.h"

namespace kvd::machine {

// The time at which to stop waiting. Deadline::max() means no deadline.
using Deadline = std::chrono::steady_clock::time_point;

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  // Formats the IP address without the port: "10.0.0.1", "::1".
  [[nodiscard]] std::string ToString() const;

  [[nodiscard]] bool is_loopback() const;
};

// At least one address, in the system's order of preference, or the resolver's error.
using Addresses = StatusOr<std::vector<SocketAddress>>;

// Formats a target whose addresses gRPC tries in order: "ipv4:10.0.0.1:7400",
// "ipv6:[::1]:7400,[::ffff:127.0.0.1]:7400". REQUIRES: `addresses` is not empty.
[[nodiscard]] std::string GrpcTarget(const std::vector<SocketAddress>& addresses);

class Host {
 public:
  // `name` may also be an IP address, which needs no lookup.
  Host(std::string name, uint16_t port);

  // Returns the cached addresses at once, and refreshes them in the background if they are over a
  // second old. If no lookup has succeeded yet, waits until `deadline`. getaddrinfo() has no
  // deadline and blocks for half a minute if a DNS server is silent, so lookups run on a detached
  // thread, one at a time.
  [[nodiscard]] Addresses Find(Deadline deadline);

 private:
  void Ask();

  const std::string name_;
  const uint16_t port_;
  Addresses found_;
  Deadline good_until_{};
  std::future<Addresses> asked_;
};

}  // namespace kvd::machine

#include "common/machine/listen.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <array>
#include <memory>

namespace kvd::machine {
namespace {

constexpr unsigned kUnacknowledgedMs = 10000;

// Returns the listening socket, or -1 on failure.
int ListenAt(const sockaddr* address, socklen_t size) {
  const int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  const int on = 1;
  const int off = 0;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  // Accepted sockets inherit these options.
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &kUnacknowledgedMs, sizeof kUnacknowledgedMs);
  if (address->sa_family == AF_INET6) {
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  }
  if (bind(fd, address, size) == 0 && listen(fd, SOMAXCONN) == 0) return fd;
  close(fd);
  return -1;
}

// Listens on all interfaces, with IPv6 and IPv4 if IPv6 is available.
int ListenEverywhere(uint16_t port) {
  sockaddr_in6 six{};
  six.sin6_family = AF_INET6;
  six.sin6_port = htons(port);
  if (const int fd = ListenAt(reinterpret_cast<sockaddr*>(&six), sizeof six); fd >= 0) return fd;
  sockaddr_in four{};
  four.sin_family = AF_INET;
  four.sin_port = htons(port);
  return ListenAt(reinterpret_cast<sockaddr*>(&four), sizeof four);
}

}  // namespace

std::vector<int> ListenOn(const std::string& host, uint16_t port) {
  std::vector<int> listeners;
  if (host.empty()) {
    if (const int fd = ListenEverywhere(port); fd >= 0) listeners.push_back(fd);
    return listeners;
  }
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const std::string service = std::to_string(port);
  if (getaddrinfo(host.c_str(), service.c_str(), &hints, &list) != 0) return listeners;
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(list, freeaddrinfo);
  for (const addrinfo* each = list; each != nullptr; each = each->ai_next) {
    const int fd = ListenAt(each->ai_addr, each->ai_addrlen);
    if (fd >= 0) listeners.push_back(fd);
  }
  return listeners;
}

uint16_t PortOf(int fd) {
  sockaddr_in6 at{};  // The port has the same offset in IPv4 and IPv6 addresses.
  socklen_t size = sizeof at;
  return getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size) == 0 ? ntohs(at.sin6_port) : 0;
}

std::string HostOf(const sockaddr_storage& address, socklen_t size) {
  std::array<char, NI_MAXHOST> host{};
  (void)getnameinfo(reinterpret_cast<const sockaddr*>(&address), size, host.data(), host.size(),
                    nullptr, 0, NI_NUMERICHOST);
  return host.data();
}

}  // namespace kvd::machine

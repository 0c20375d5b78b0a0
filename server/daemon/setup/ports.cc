#include "server/daemon/setup/ports.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <system_error>

namespace kvd::daemon {
namespace {

// Formats an address like /proc/net/tcp: 32-bit words in host byte order, in hex.
std::string AsInProc(const sockaddr& address) {
  std::array<uint32_t, 4> words{};
  const size_t count = address.sa_family == AF_INET6 ? 4 : 1;
  if (count == 4) {
    std::memcpy(words.data(), &reinterpret_cast<const sockaddr_in6&>(address).sin6_addr, 16);
  } else {
    words[0] = reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr;
  }
  std::string text;
  for (size_t i = 0; i < count; ++i) text += fmt::format("{:08X}", words[i]);
  return text;
}

// The prefix of an IPv4-mapped IPv6 address in /proc/net/tcp6. gRPC listens on such addresses.
constexpr std::string_view kMapped = "0000000000000000FFFF0000";

bool IsWildcard(const std::string& address) {
  return address.find_first_not_of('0') == std::string::npos;
}

// The listening sockets that conflict with `address` and `port`, as /proc/PID/fd names them.
std::set<std::string> ListeningSockets(const std::string& address, uint16_t port) {
  std::set<std::string> sockets;
  const std::string wanted_port = fmt::format("{:04X}", port);
  for (const char* table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream lines(table);
    for (std::string line; std::getline(lines, line);) {
      std::istringstream words(line);
      std::string number, local, remote, state, queues, timer, retransmits, user, timeout, inode;
      words >> number >> local >> remote >> state >> queues >> timer >> retransmits >> user >>
          timeout >> inode;
      const size_t colon = local.find(':');
      if (state != "0A" || colon == std::string::npos) continue;
      if (local.substr(colon + 1) != wanted_port) continue;
      std::string at = local.substr(0, colon);
      if (at.starts_with(kMapped)) at.erase(0, kMapped.size());
      if (at == address || IsWildcard(at) || IsWildcard(address))
        sockets.insert("socket:[" + inode + "]");
    }
  }
  return sockets;
}

bool HasOneOf(const std::set<std::string>& sockets, const std::filesystem::path& process) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(process / "fd", error), end; !error && at != end;
       at.increment(error)) {
    std::error_code gone;
    const std::string target = std::filesystem::read_symlink(at->path(), gone).string();
    if (!gone && sockets.contains(target)) return true;
  }
  return false;
}

// Returns "pid 812 (redis-server)", or "another process" if /proc does not show the holder.
std::string HolderOf(const std::string& address, uint16_t port) {
  const std::set<std::string> sockets = ListeningSockets(address, port);
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc", error), end;
       !sockets.empty() && !error && at != end; at.increment(error)) {
    const std::string pid = at->path().filename().string();
    if (pid.find_first_not_of("0123456789") != std::string::npos) continue;
    if (!HasOneOf(sockets, at->path())) continue;
    std::string name;
    std::getline(std::ifstream(at->path() / "comm"), name);
    return fmt::format("pid {} ({})", pid, name);
  }
  return "another process";
}

// Tests whether a socket can be bound to `at`. Returns 0 if so, or else an errno.
int TryToBind(const addrinfo& at) {
  const int fd = socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));  // Ignore TIME_WAIT, as gRPC does.
  const int error = bind(fd, at.ai_addr, at.ai_addrlen) == 0 ? 0 : errno;
  close(fd);
  return error;
}

ExitError CannotListen(const config::Listener& listener, const addrinfo& at, int error) {
  const std::string what =
      fmt::format("cannot listen on {} ({})", listener.at.ToString(), listener.key);
  switch (error) {
    case EADDRINUSE:
      return {kPortInUse,
              fmt::format("{}: the port is in use by {}; stop it, or choose another port", what,
                          HolderOf(AsInProc(*at.ai_addr), listener.at.port))};
    case EADDRNOTAVAIL:
      return {kPortInUse,
              what + ": the address is not of this host; correct it, or listen on 0.0.0.0"};
    case EACCES:
      return {kNoPermission,
              what + ": not permitted; choose a port from 1024 up, or grant CAP_NET_BIND_SERVICE"};
    default:
      return {kPortInUse, fmt::format("{}: {}", what, std::generic_category().message(error))};
  }
}

using AddressList = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

// Returns the error of getaddrinfo(), or 0.
int LookUp(const config::HostPort& at, AddressList& out) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const int failed = getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &hints, &list);
  if (failed == 0) out.reset(list);
  return failed;
}

// A name may resolve to several addresses. Fails if any of them is in use, or if none can be bound.
std::optional<ExitError> TryListener(const config::Listener& listener) {
  AddressList list(nullptr, freeaddrinfo);
  if (const int failed = LookUp(listener.at, list); failed != 0) {
    return ExitError{kPortInUse,
                     fmt::format("cannot listen on {} ({}): {}; is the name right?",
                                 listener.at.ToString(), listener.key, gai_strerror(failed))};
  }
  std::optional<ExitError> first;
  bool bound = false;
  for (const addrinfo* at = list.get(); at != nullptr; at = at->ai_next) {
    const int error = TryToBind(*at);
    if (error == EADDRINUSE) return CannotListen(listener, *at, error);
    if (error == 0) bound = true;
    if (error != 0 && !first) first = CannotListen(listener, *at, error);
  }
  return bound ? std::nullopt : first;
}

}  // namespace

std::optional<ExitError> WhatIsTaken(const config::NodeSettings& node) {
  for (const config::Listener& listener : config::Listeners(node)) {
    if (listener.at.port == 0) continue;
    if (auto failure = TryListener(listener)) return failure;
  }
  return std::nullopt;
}

std::optional<std::string> WhoListensOn(const config::HostPort& at) {
  AddressList list(nullptr, freeaddrinfo);
  if (LookUp(at, list) != 0) return std::nullopt;
  for (const addrinfo* one = list.get(); one != nullptr; one = one->ai_next) {
    const std::string address = AsInProc(*one->ai_addr);
    if (!ListeningSockets(address, at.port).empty()) return HolderOf(address, at.port);
  }
  return std::nullopt;
}

bool ListensOn(pid_t pid, const config::HostPort& at) {
  AddressList list(nullptr, freeaddrinfo);
  if (LookUp(at, list) != 0) return false;
  for (const addrinfo* one = list.get(); one != nullptr; one = one->ai_next) {
    const auto sockets = ListeningSockets(AsInProc(*one->ai_addr), at.port);
    if (HasOneOf(sockets, fmt::format("/proc/{}", pid))) return true;
  }
  return false;
}

bool IsOfAnotherHost(const config::HostPort& at) {
  AddressList list(nullptr, freeaddrinfo);
  if (LookUp({at.host, 0}, list) != 0) return false;
  for (const addrinfo* one = list.get(); one != nullptr; one = one->ai_next) {
    if (TryToBind(*one) != EADDRNOTAVAIL) return false;
  }
  return true;
}

}  // namespace kvd::daemon

#include "server/rpc/peer/probe.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

namespace kvd::rpc {
namespace {

ProbeResult FromErrno(int error) {
  switch (error) {
    case ECONNREFUSED:
      return ProbeResult::kRefused;
    case ENETUNREACH:
    case EINVAL:  // A blackhole route.
    case EACCES:
    case EPERM:
      return ProbeResult::kNoRoute;
    default:
      return ProbeResult::kUnreachable;
  }
}

// Waits for the connection attempt on `fd`. Returns whether it has finished, successfully or not.
bool AwaitDecision(int fd, Duration timeout, const std::function<bool()>& is_over) {
  constexpr Duration kStep = std::chrono::milliseconds(50);
  pollfd waiting{.fd = fd, .events = POLLOUT, .revents = 0};
  for (Duration left = timeout; left > Duration::zero() && !is_over(); left -= kStep) {
    if (poll(&waiting, 1, static_cast<int>(Milliseconds(std::min(left, kStep)))) == 1) return true;
  }
  return false;
}

ProbeResult Connect(const machine::SocketAddress& to, Duration timeout,
                    const std::function<bool()>& is_over) {
  const int fd = socket(to.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return ProbeResult::kUnreachable;
  ProbeResult result = ProbeResult::kConnected;
  if (connect(fd, reinterpret_cast<const sockaddr*>(&to.storage), to.length) != 0) {
    int error = errno;
    if (error == EINPROGRESS && AwaitDecision(fd, timeout, is_over)) {
      socklen_t size = sizeof(error);
      getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    if (error != 0) result = FromErrno(error);
  }
  close(fd);
  return result;
}

}  // namespace

ProbeResult ProbeAddresses(const std::vector<machine::SocketAddress>& addresses, Duration timeout,
                           const std::function<bool()>& is_over) {
  ProbeResult result = ProbeResult::kNoRoute;
  for (const machine::SocketAddress& each : addresses) {
    const ProbeResult probe = Connect(each, timeout, is_over);
    if (probe == ProbeResult::kConnected) return probe;
    if (probe == ProbeResult::kRefused || result == ProbeResult::kNoRoute) result = probe;
  }
  return result;
}

}  // namespace kvd::rpc

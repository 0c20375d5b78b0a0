#include "server/resp/port/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/machine/listen.h"

namespace kvd::resp {
namespace {

Socket::Moved MovedBy(ssize_t result) {
  if (result < 0) return {.is_broken = errno != EAGAIN && errno != EINTR};
  return {.bytes = static_cast<size_t>(result), .has_ended = result == 0};
}

}  // namespace

config::HostPort AddressOf(const sockaddr_storage& address, socklen_t size) {
  constexpr std::string_view kMapped = "::ffff:";
  const std::string host = machine::HostOf(address, size);
  // The port has the same offset in IPv4 and IPv6 addresses.
  return {host.substr(host.starts_with(kMapped) ? kMapped.size() : 0),
          ntohs(reinterpret_cast<const sockaddr_in*>(&address)->sin_port)};
}

Socket::Socket(int fd, const security::TlsServer* tls)
    : fd_(fd), tls_(tls != nullptr ? tls->Accept(fd) : nullptr) {
  // Clients may neither read nor write for long, but a machine that has vanished must be noticed.
  const auto set = [fd](int level, int option, int value) {
    setsockopt(fd, level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 300'000);
}

Socket::~Socket() {
  if (tls_ != nullptr && is_established()) SSL_shutdown(tls_.get());
  ERR_clear_error();
  (void)Linger();
  close(fd_);
}

bool Socket::Linger() const {
  constexpr size_t kMostDiscarded = size_t{16} << 20U;
  if (MovedBy(recv(fd_, nullptr, kMostDiscarded, MSG_TRUNC)).is_broken) return true;
  int unacknowledged = 0;
  return ioctl(fd_, TIOCOUTQ, &unacknowledged) != 0 || unacknowledged == 0;
}

void Socket::ProbeOften() const {
  const int seconds = 2;
  for (const int option : {TCP_KEEPINTVL, TCP_KEEPIDLE}) {
    setsockopt(fd_, IPPROTO_TCP, option, &seconds, sizeof seconds);
  }
}

bool Socket::HasHungUp() const {
  pollfd end{.fd = fd_, .events = POLLRDHUP, .revents = 0};
  return poll(&end, 1, 0) > 0;
}

config::HostPort Socket::local_address() const {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size);
  return AddressOf(address, size);
}

bool Socket::is_established() const {
  return tls_ == nullptr || (tls_error_.empty() && SSL_is_init_finished(tls_.get()) != 0);
}

Socket::Moved Socket::Read(std::span<char> buffer) {
  if (tls_ == nullptr) return MovedBy(recv(fd_, buffer.data(), buffer.size(), 0));
  const int result = SSL_read(tls_.get(), buffer.data(), static_cast<int>(buffer.size()));
  read_awaits_output_ = SSL_get_error(tls_.get(), result) == SSL_ERROR_WANT_WRITE;
  return Judge(result);
}

Socket::Moved Socket::Write(std::string_view bytes) {
  if (tls_ == nullptr) return MovedBy(send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  constexpr size_t kMostAtOnce = size_t{1} << 20U;
  const int size = static_cast<int>(std::min(bytes.size(), kMostAtOnce));
  Moved moved = Judge(SSL_write(tls_.get(), bytes.data(), size));
  moved.is_broken = moved.is_broken || moved.has_ended;
  return moved;
}

Socket::Moved Socket::Judge(int result) {
  const int error = SSL_get_error(tls_.get(), result);
  if (error == SSL_ERROR_NONE) return {.bytes = static_cast<size_t>(result)};
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return {};
  if (error == SSL_ERROR_ZERO_RETURN) return {.has_ended = true};
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  tls_error_ = reason != nullptr ? reason : "the connection broke";
  ERR_clear_error();
  return {.is_broken = true};
}

}  // namespace kvd::resp

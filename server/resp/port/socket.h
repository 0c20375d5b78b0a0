// A client's non-blocking connection, with or without TLS. The handshake happens within the first
// reads.
//
// Threading: for one thread at a time. fd(), ProbeOften() and HasHungUp() are thread-safe.
#pragma once

#include <sys/socket.h>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "config/host_port.h"
#include "server/security/tls_server.h"

namespace kvd::resp {

// An IPv4 address that a socket for IPv6 reports is given in its usual form.
[[nodiscard]] config::HostPort AddressOf(const sockaddr_storage& address, socklen_t size);

class Socket {
 public:
  static constexpr size_t kReadBytes = size_t{64} << 10U;  // How much the port reads at once.

  struct Moved {
    size_t bytes = 0;
    bool has_ended = false;  // The other side sends no more.
    bool is_broken = false;
  };

  // Owns `fd`. `tls` is nullptr for plaintext.
  Socket(int fd, const security::TlsServer* tls);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // REQUIRES: `buffer` has room for a record of TLS, 16 KiB.
  [[nodiscard]] Moved Read(std::span<char> buffer);
  [[nodiscard]] Moved Write(std::string_view bytes);

  // Discards input, and returns whether the other side has received all output. Closing before that
  // may reset the connection, which destroys the rest.
  [[nodiscard]] bool Linger() const;

  // Call when the other side has ended its sending. Only a keepalive probe tells whether it has
  // closed the connection or still reads, so probes are sent often from now on.
  void ProbeOften() const;

  // Whether the other side sends no more, even if input is unread.
  [[nodiscard]] bool HasHungUp() const;

  [[nodiscard]] int fd() const { return fd_; }
  [[nodiscard]] config::HostPort local_address() const;
  [[nodiscard]] bool is_established() const;

  // The last Read() can go on only when the socket is writable.
  [[nodiscard]] bool read_awaits_output() const { return read_awaits_output_; }

  // Why TLS has failed; empty if it has not.
  [[nodiscard]] const std::string& tls_error() const { return tls_error_; }

  [[nodiscard]] const ssl_st* tls() const { return tls_.get(); }

 private:
  [[nodiscard]] Moved Judge(int result);

  const int fd_;
  security::TlsConnection tls_;
  bool read_awaits_output_ = false;
  std::string tls_error_;
};

}  // namespace kvd::resp

// Keeps sockets that gRPC has closed open for reading, until the other side has closed them too.
//
// After GOAWAY, gRPC closes a connection as soon as it has written the last answer. Whatever the
// client sends from then on, even a window update, makes the kernel reset the connection. The
// client then loses the answers that it has not read yet.
//
// gRPC has no option or hook for this, so lingering_close.cc replaces the C library's shutdown().
// It changes nothing for sockets that no LingeringClose names.
//
// Threading: one thread uses an object. Any thread may call shutdown().
#pragma once

#include <sys/types.h>

#include <vector>

namespace kvd::rpc {

// Identifies a socket, whose descriptor may be reused once gRPC has closed it. 0 if `fd` is closed.
[[nodiscard]] ino_t InodeOf(int fd);

class LingeringClose {
 public:
  // REQUIRES: no other object names one of `sockets`.
  explicit LingeringClose(std::vector<ino_t> sockets);
  ~LingeringClose();  // Closes those that still linger.
  LingeringClose(const LingeringClose&) = delete;
  LingeringClose& operator=(const LingeringClose&) = delete;

  // Discards what lingering sockets have received, and closes those that the other side has closed.
  // Returns the descriptors of the rest, which are valid until the next call.
  [[nodiscard]] std::vector<int> Drain();

 private:
  const std::vector<ino_t> sockets_;
};

}  // namespace kvd::rpc

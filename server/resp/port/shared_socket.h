// A connection that the port's thread shares with a SocketThread. That thread reads ahead once, and
// sends output that the port has deferred. The port can use the socket itself at any time, and the
// bytes stay in order.
//
// Threading: thread-safe. The lock is held over system calls that do not block. It belongs to one
// connection, and only these two threads take it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/resp/port/socket.h"

namespace kvd::resp {

class SharedSocket {
 public:
  static constexpr size_t kMaxDeferredBytes = size_t{16} << 10U;

  // While the sockets of a thread buffer this much, the port reads and writes them itself.
  static constexpr size_t kMaxBytesPerThread = size_t{4} << 20U;

  // `epoll` and `thread_bytes` are the socket thread's. Events in `epoll` point to this object.
  // REQUIRES: `socket` lives until Detach(), and is read and written only through this object.
  SharedSocket(Socket& socket, uint64_t id, int epoll, std::atomic<size_t>& thread_bytes)
      : id_(id),
        epoll_(epoll),
        thread_bytes_(thread_bytes),
        read_awaits_output_(socket.read_awaits_output()),
        socket_(&socket) {}

  // Like those of Socket. REQUIRES: `buffer` has Socket::kReadBytes.
  [[nodiscard]] Socket::Moved Read(std::span<char> buffer) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Socket::Moved Write(std::string_view bytes) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool Linger() ABSL_LOCKS_EXCLUDED(mu_);

  // Keeps `bytes` for SendDeferred(). Returns false if there is no room for all of them.
  [[nodiscard]] bool Defer(std::string_view bytes) ABSL_LOCKS_EXCLUDED(mu_);

  // Takes the epoll events that the port wants, and returns those that its own epoll must watch
  // for. EPOLLIN becomes EPOLLRDHUP. Returns nullopt if deferred output can never be sent.
  [[nodiscard]] std::optional<uint32_t> Await(uint32_t events) ABSL_LOCKS_EXCLUDED(mu_);

  // Sends the deferred output as far as possible. Only the next two may be called afterwards.
  void Detach() ABSL_LOCKS_EXCLUDED(mu_);

  // The work of the socket thread. Each returns whether the port has to serve the connection.
  [[nodiscard]] bool ReadAhead(std::span<char> buffer) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool SendDeferred() ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] uint64_t id() const { return id_; }
  [[nodiscard]] bool has_input() const { return has_input_; }

  // As of the last Read(), and only for the thread that calls it.
  [[nodiscard]] bool read_awaits_output() const { return read_awaits_output_; }

 private:
  void SendLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SetWatchedLocked(bool is_watched) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Append(std::string& buffer, std::string_view bytes);
  void Consume(std::string& buffer, size_t bytes);

  const uint64_t id_;
  const int epoll_;
  std::atomic<size_t>& thread_bytes_;
  bool read_awaits_output_;
  std::atomic<bool> has_input_ = false;  // In `read_`, or in the kernel. Changes under `mu_`.

  absl::Mutex mu_;
  Socket* socket_ ABSL_GUARDED_BY(mu_);                     // nullptr after Detach().
  std::optional<Socket::Moved> read_ ABSL_GUARDED_BY(mu_);  // Its bytes are in `input_`.
  std::string input_ ABSL_GUARDED_BY(mu_);
  std::string output_ ABSL_GUARDED_BY(mu_);
  bool wants_input_ ABSL_GUARDED_BY(mu_) = false;
  bool is_watched_ ABSL_GUARDED_BY(mu_) = false;  // It is in `epoll_`.
  bool is_stalled_ ABSL_GUARDED_BY(mu_) = false;  // The kernel has not taken all of `output_`.
  bool is_broken_ ABSL_GUARDED_BY(mu_) = false;   // And it never will.
};

}  // namespace kvd::resp

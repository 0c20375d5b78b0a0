// Reads and writes some of the port's connections, so that their system calls and encryption take
// no time from the port's thread. It knows nothing of sessions.
//
// Gain on 16 emulated cores (tests/bench/cores), against a port with one thread: about 1.6 times
// the GETs per second, 1.5 times the SETs, and with TLS 2.3 times the GETs.
//
// Owns: one thread. Threading: its methods are for one other thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/resp/port/shared_socket.h"
#include "server/resp/port/socket.h"

namespace kvd::resp {

class SocketThread {
 public:
  // Gets the connections that have input, or whose deferred output could not be sent. They may have
  // been closed since. It is called on either thread, and under no lock.
  using OnDue = std::function<void(std::vector<uint64_t> ids)>;

  explicit SocketThread(OnDue on_due);

  // REQUIRES: all its sockets were removed.
  ~SocketThread();

  // The thread may use `socket` until the result is passed to Remove().
  [[nodiscard]] std::unique_ptr<SharedSocket> Add(Socket& socket, uint64_t id);
  void Remove(std::unique_ptr<SharedSocket> socket);

  // The socket's deferred output is sent after the next Flush().
  void SendSoon(SharedSocket& socket) { gathered_.to_send.push_back(&socket); }

  // Hands over all work since the last call, with at most one wake-up.
  void Flush() ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] size_t sockets() const { return sockets_; }
  [[nodiscard]] size_t buffered_bytes() const { return buffered_bytes_; }

 private:
  struct Batch {
    std::vector<SharedSocket*> to_send;

    // The thread frees them, because an event that it has fetched may still point to one.
    std::vector<std::unique_ptr<SharedSocket>> removed;
  };

  void Run();
  void AwaitAndRead();
  void Send(const std::vector<SharedSocket*>& sockets) const;
  [[nodiscard]] std::vector<Batch> TakeBatches() ABSL_LOCKS_EXCLUDED(mu_);

  const OnDue on_due_;
  const int epoll_;
  const int wake_fd_;
  Batch gathered_;
  size_t sockets_ = 0;
  std::vector<char> buffer_;  // Confined to the thread.
  std::atomic<size_t> buffered_bytes_ = 0;
  std::atomic<bool> is_stopped_ = false;
  std::thread thread_;

  absl::Mutex mu_;
  std::vector<Batch> batches_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::resp

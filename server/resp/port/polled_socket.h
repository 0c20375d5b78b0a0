// A Socket in the port's epoll, which a SocketThread may help to read and write. The port's epoll
// always reports the end of a connection itself, so a busy socket thread cannot hide from a session
// that its client has left.
//
// Threading: confined to the port's thread.
#pragma once

#include <sys/epoll.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "server/resp/port/shared_socket.h"
#include "server/resp/port/socket.h"
#include "server/resp/port/socket_thread.h"

namespace kvd::resp {

class PolledSocket {
 public:
  // Owns `fd`, and awaits input. Its events in `epoll` carry `id`.
  PolledSocket(int fd, const security::TlsServer* tls, int epoll, uint64_t id);
  ~PolledSocket();

  // Takes effect with the next Await(). REQUIRES: `thread` outlives this.
  void ShareWith(SocketThread& thread);

  // Sets the epoll events to wait for. Call it after each Read(), and when the socket thread names
  // this connection. Returns false if the connection is broken.
  // REQUIRES: `events` has at most one of EPOLLIN and EPOLLRDHUP.
  [[nodiscard]] bool Await(uint32_t events) {
    return (shared_ == nullptr && events == wanted_) || Watch(events);
  }

  // Turns the events that epoll has reported into those that were awaited.
  [[nodiscard]] uint32_t Translate(uint32_t events) const {
    if ((events & EPOLLRDHUP) == 0 || (wanted_ & EPOLLIN) == 0) return events;
    return (events & ~uint32_t{EPOLLRDHUP}) | EPOLLIN;
  }

  // Like those of Socket. REQUIRES: `buffer` has Socket::kReadBytes.
  [[nodiscard]] Socket::Moved Read(std::span<char> buffer) {
    return shared_ != nullptr ? shared_->Read(buffer) : socket_.Read(buffer);
  }
  [[nodiscard]] Socket::Moved Write(std::string_view bytes) {
    return shared_ != nullptr ? shared_->Write(bytes) : socket_.Write(bytes);
  }
  [[nodiscard]] bool Linger() { return shared_ != nullptr ? shared_->Linger() : socket_.Linger(); }
  [[nodiscard]] bool read_awaits_output() const {
    return shared_ != nullptr ? shared_->read_awaits_output() : socket_.read_awaits_output();
  }
  void ProbeOften() const { socket_.ProbeOften(); }
  [[nodiscard]] bool HasHungUp() const { return socket_.HasHungUp(); }

  // As Write(), but the bytes that it counts may reach the kernel only after SocketThread::Flush(),
  // or never if the connection breaks.
  [[nodiscard]] Socket::Moved WriteSoon(std::string_view bytes) {
    if (shared_ == nullptr || !shared_->Defer(bytes)) return Write(bytes);
    thread_->SendSoon(*shared_);
    return {.bytes = bytes.size()};
  }

  // Read() has something that epoll will not report.
  [[nodiscard]] bool has_input() const { return shared_ != nullptr && shared_->has_input(); }

  // REQUIRES: ShareWith() was not called.
  [[nodiscard]] const Socket& unshared() const;

 private:
  [[nodiscard]] bool Watch(uint32_t events);
  void UpdateEpoll(int operation) const;

  Socket socket_;
  const int epoll_;
  const uint64_t id_;
  uint32_t wanted_ = EPOLLIN;
  uint32_t watched_ = EPOLLIN;  // By `epoll_`.
  SocketThread* thread_ = nullptr;
  std::unique_ptr<SharedSocket> shared_;
};

}  // namespace kvd::resp

#include "server/resp/port/polled_socket.h"

#include <optional>
#include <utility>

#include "common/check.h"

namespace kvd::resp {

PolledSocket::PolledSocket(int fd, const security::TlsServer* tls, int epoll, uint64_t id)
    : socket_(fd, tls), epoll_(epoll), id_(id) {
  UpdateEpoll(EPOLL_CTL_ADD);
}

PolledSocket::~PolledSocket() {
  if (shared_ != nullptr) thread_->Remove(std::move(shared_));
}

void PolledSocket::ShareWith(SocketThread& thread) {
  KVD_CHECK(shared_ == nullptr, "a socket has at most one socket thread");
  thread_ = &thread;
  shared_ = thread.Add(socket_, id_);
}

const Socket& PolledSocket::unshared() const {
  KVD_CHECK(shared_ == nullptr, "a shared socket is used only under its lock");
  return socket_;
}

bool PolledSocket::Watch(uint32_t events) {
  wanted_ = events;
  std::optional<uint32_t> own = events;
  if (shared_ != nullptr) own = shared_->Await(events);
  if (!own) return false;
  if (std::exchange(watched_, *own) != *own) UpdateEpoll(EPOLL_CTL_MOD);
  return true;
}

void PolledSocket::UpdateEpoll(int operation) const {
  epoll_event event{.events = watched_, .data = {.u64 = id_}};
  epoll_ctl(epoll_, operation, socket_.fd(), &event);
}

}  // namespace kvd::resp

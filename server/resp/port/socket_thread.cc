#include "server/resp/port/socket_thread.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "common/check.h"
#include "server/runtime/thread_name.h"

namespace kvd::resp {

SocketThread::SocketThread(OnDue on_due)
    : on_due_(std::move(on_due)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      buffer_(Socket::kReadBytes) {
  epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  const int result = epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_fd_, &event);
  KVD_CHECK(result == 0, "an epoll instance with an event can be made");
  thread_ = std::thread([this] { Run(); });
}

SocketThread::~SocketThread() {
  is_stopped_ = true;
  (void)eventfd_write(wake_fd_, 1);
  thread_.join();
  close(wake_fd_);
  close(epoll_);
}

std::unique_ptr<SharedSocket> SocketThread::Add(Socket& socket, uint64_t id) {
  ++sockets_;
  return std::make_unique<SharedSocket>(socket, id, epoll_, buffered_bytes_);
}

void SocketThread::Remove(std::unique_ptr<SharedSocket> socket) {
  --sockets_;
  socket->Detach();
  gathered_.removed.push_back(std::move(socket));
}

void SocketThread::Flush() {
  // Waking the thread takes a system call too, and would delay the reply.
  if (gathered_.to_send.size() == 1) {
    Send(gathered_.to_send);
    gathered_.to_send.clear();
  }
  if (gathered_.to_send.empty() && gathered_.removed.empty()) return;
  {
    const absl::MutexLock lock(&mu_);
    batches_.push_back(std::exchange(gathered_, Batch()));
    if (batches_.size() > 1) return;  // The first one has woken the thread.
  }
  (void)eventfd_write(wake_fd_, 1);
}

void SocketThread::Run() {
  runtime::NameThread("kvd-resp-io");
  while (!is_stopped_) {
    AwaitAndRead();
    for (const Batch& batch : TakeBatches()) Send(batch.to_send);
  }
}

void SocketThread::AwaitAndRead() {
  std::array<epoll_event, 64> events{};
  const int ready = epoll_wait(epoll_, events.data(), events.size(), -1);
  std::vector<uint64_t> due;
  for (int i = 0; i < ready; ++i) {
    auto* socket = static_cast<SharedSocket*>(events[i].data.ptr);
    if (socket != nullptr && socket->ReadAhead(buffer_)) due.push_back(socket->id());
  }
  if (!due.empty()) on_due_(std::move(due));
}

void SocketThread::Send(const std::vector<SharedSocket*>& sockets) const {
  std::vector<uint64_t> due;
  for (SharedSocket* socket : sockets) {
    if (socket->SendDeferred()) due.push_back(socket->id());
  }
  if (!due.empty()) on_due_(std::move(due));
}

std::vector<SocketThread::Batch> SocketThread::TakeBatches() {
  std::vector<Batch> batches;
  const absl::MutexLock lock(&mu_);
  batches.swap(batches_);
  return batches;
}

}  // namespace kvd::resp

#include "server/resp/port/shared_socket.h"

#include <sys/epoll.h>

#include <algorithm>

#include "common/check.h"

namespace kvd::resp {

Socket::Moved SharedSocket::Read(std::span<char> buffer) {
  const absl::MutexLock lock(&mu_);
  const Socket::Moved read = read_ ? *read_ : socket_->Read(buffer);
  KVD_CHECK_OP(<=, input_.size(), buffer.size());
  std::ranges::copy(input_, buffer.data());
  Consume(input_, input_.size());
  read_.reset();
  has_input_ = false;
  wants_input_ = false;
  read_awaits_output_ = socket_->read_awaits_output();
  return read;
}

Socket::Moved SharedSocket::Write(std::string_view bytes) {
  const absl::MutexLock lock(&mu_);
  SendLocked();
  if (is_stalled_) return {.is_broken = is_broken_};
  return socket_->Write(bytes);
}

bool SharedSocket::Linger() {
  const absl::MutexLock lock(&mu_);
  wants_input_ = false;  // TLS would fail on what follows the discarded input.
  SendLocked();
  return is_broken_ || (socket_->Linger() && !is_stalled_);
}

bool SharedSocket::Defer(std::string_view bytes) {
  if (thread_bytes_ >= kMaxBytesPerThread) return false;
  const absl::MutexLock lock(&mu_);
  if (is_stalled_ || output_.size() + bytes.size() > kMaxDeferredBytes) return false;
  Append(output_, bytes);
  return true;
}

std::optional<uint32_t> SharedSocket::Await(uint32_t events) {
  const absl::MutexLock lock(&mu_);
  if (is_stalled_) SendLocked();
  if (is_broken_) return std::nullopt;
  if (is_stalled_) events |= EPOLLOUT;
  wants_input_ = (events & EPOLLIN) != 0;
  if (wants_input_) SetWatchedLocked(true);
  if (!wants_input_ || !is_watched_) return events;
  return (events & ~uint32_t{EPOLLIN}) | EPOLLRDHUP;
}

void SharedSocket::Detach() {
  const absl::MutexLock lock(&mu_);
  SendLocked();
  SetWatchedLocked(false);
  Consume(input_, input_.size());
  Consume(output_, output_.size());
  socket_ = nullptr;
}

// The socket leaves epoll only when unwanted input arrives. So a client that waits for each reply
// causes no change there.
bool SharedSocket::ReadAhead(std::span<char> buffer) {
  const absl::MutexLock lock(&mu_);
  if (socket_ == nullptr) return false;
  if (!wants_input_ || has_input_) {
    SetWatchedLocked(false);
    return false;
  }
  if (thread_bytes_ < kMaxBytesPerThread) {
    read_ = socket_->Read(buffer);
    Append(input_, {buffer.data(), read_->bytes});
  }
  has_input_ = true;
  return true;
}

bool SharedSocket::SendDeferred() {
  const absl::MutexLock lock(&mu_);
  if (socket_ == nullptr) return false;
  SendLocked();
  return is_stalled_;
}

void SharedSocket::SendLocked() {
  while (!output_.empty() && !is_broken_) {
    const Socket::Moved written = socket_->Write(output_);
    is_broken_ = written.is_broken;
    if (written.bytes == 0) break;
    Consume(output_, written.bytes);
  }
  is_stalled_ = !output_.empty();
}

void SharedSocket::SetWatchedLocked(bool is_watched) {
  if (is_watched == is_watched_) return;
  epoll_event event{.events = EPOLLIN, .data = {.ptr = this}};
  const int operation = is_watched ? EPOLL_CTL_ADD : EPOLL_CTL_DEL;
  if (epoll_ctl(epoll_, operation, socket_->fd(), &event) == 0) is_watched_ = is_watched;
}

void SharedSocket::Append(std::string& buffer, std::string_view bytes) {
  buffer.append(bytes);
  thread_bytes_ += bytes.size();
}

void SharedSocket::Consume(std::string& buffer, size_t bytes) {
  constexpr size_t kKeptCapacity = 512;
  buffer.erase(0, bytes);
  if (buffer.capacity() > kKeptCapacity) buffer.shrink_to_fit();
  thread_bytes_ -= bytes;
}

}  // namespace kvd::resp

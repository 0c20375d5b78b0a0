#include "tests/unit/server/rpc/far_wire.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "common/check.h"

namespace kvd::rpc {
namespace {

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

}  // namespace

FarWire::FarWire(const std::string& to, Duration delay)
    : port_(std::stoi(to.substr(to.rfind(':') + 1))),
      delay_(delay),
      listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = Loopback(0);
  socklen_t size = sizeof address;
  KVD_CHECK(bind(listener_, reinterpret_cast<sockaddr*>(&address), size) == 0, "a free port");
  getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size);
  address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  listen(listener_, 16);
  thread_ = std::thread([this] { Carry(); });
}

FarWire::~FarWire() {
  stopping_ = true;
  thread_.join();
  for (const auto& [end, other] : ends_) close(end);
  close(listener_);
}

void FarWire::Carry() {
  while (!stopping_) {
    std::vector<pollfd> fds = {{listener_, POLLIN, 0}};
    for (const auto& [end, other] : ends_) {
      if (!ended_.contains(end)) fds.push_back({end, POLLIN, 0});
    }
    poll(fds.data(), fds.size(), Wait());
    while (!underway_.empty() && underway_.front().arrives <= std::chrono::steady_clock::now()) {
      const Underway item = std::move(underway_.front());
      underway_.pop_front();
      Deliver(item);
    }
    if (fds.front().revents != 0) Accept();
    for (size_t i = 1; i < fds.size(); ++i) {
      if (fds[i].revents != 0 && ends_.contains(fds[i].fd)) TakeFrom(fds[i].fd);
    }
  }
}

// Milliseconds, and soon enough to see that the test is over.
int FarWire::Wait() const {
  constexpr int kAtMost = 10;
  if (underway_.empty()) return kAtMost;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(underway_.front().arrives -
                                                                 std::chrono::steady_clock::now());
  return std::clamp(static_cast<int>(left.count()), 0, kAtMost);
}

void FarWire::Accept() {
  const int near = accept(listener_, nullptr, nullptr);
  const int far = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = Loopback(port_);
  KVD_CHECK(connect(far, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0,
            "somebody at the other end");
  ends_[near] = far;
  ends_[far] = near;
  ++accepted_;
}

void FarWire::TakeFrom(int end) {
  std::array<char, 65536> bytes{};
  const ssize_t size = recv(end, bytes.data(), bytes.size(), 0);
  if (size <= 0) ended_.insert(end);
  underway_.push_back(
      {.arrives = std::chrono::steady_clock::now() + delay_,
       .to = ends_.at(end),
       .bytes = std::string(bytes.data(), size > 0 ? static_cast<size_t>(size) : 0)});
}

void FarWire::Deliver(const Underway& item) {
  if (!item.bytes.empty()) {
    (void)send(item.to, item.bytes.data(), item.bytes.size(), MSG_NOSIGNAL);
  } else if (ends_.contains(item.to)) {
    Close(item.to, ends_.at(item.to));
  }
}

void FarWire::Close(int end, int other) {
  for (const int each : {end, other}) {
    for (Underway& item : underway_) {
      if (item.to == each) item.to = -1;  // Its number may soon be another's.
    }
    ends_.erase(each);
    ended_.erase(each);
    close(each);
  }
  ++closed_;
}

}  // namespace kvd::rpc

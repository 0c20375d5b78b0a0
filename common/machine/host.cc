#include "common/machine/host.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstring>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "common/check.h"

namespace kvd::machine {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr auto kGoodFor = std::chrono::seconds(1);

Addresses LookUp(const std::string& host, uint16_t port, int flags) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const int rc = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &list);
  if (rc != 0) {
    std::string why = gai_strerror(rc);
    why[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(why[0])));
    return MakeStatus(StatusCode::kNotFound, why);
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(list, freeaddrinfo);
  std::vector<SocketAddress> found;
  for (const addrinfo* at = list; at != nullptr; at = at->ai_next) {
    SocketAddress address;
    std::memcpy(&address.storage, at->ai_addr, at->ai_addrlen);
    address.length = at->ai_addrlen;
    found.push_back(address);
  }
  return found;
}

sockaddr_in AsV4(const SocketAddress& address) {
  sockaddr_in v4{};
  std::memcpy(&v4, &address.storage, sizeof v4);
  return v4;
}

sockaddr_in6 AsV6(const SocketAddress& address) {
  sockaddr_in6 v6{};
  std::memcpy(&v6, &address.storage, sizeof v6);
  return v6;
}

bool IsV4(const SocketAddress& address) {
  return address.storage.ss_family == AF_INET;
}

}  // namespace

std::string SocketAddress::ToString() const {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (IsV4(*this)) {
    const sockaddr_in v4 = AsV4(*this);
    inet_ntop(AF_INET, &v4.sin_addr, text.data(), text.size());
  } else {
    const sockaddr_in6 v6 = AsV6(*this);
    inet_ntop(AF_INET6, &v6.sin6_addr, text.data(), text.size());
  }
  return text.data();
}

bool SocketAddress::is_loopback() const {
  constexpr uint32_t kLoopbackNet = 127;
  if (IsV4(*this)) return ntohl(AsV4(*this).sin_addr.s_addr) >> 24U == kLoopbackNet;
  const sockaddr_in6 v6 = AsV6(*this);
  return IN6_IS_ADDR_LOOPBACK(&v6.sin6_addr);
}

// A gRPC target has one address family, so IPv4 addresses in a mixed list become IPv4-mapped IPv6.
std::string GrpcTarget(const std::vector<SocketAddress>& addresses) {
  KVD_CHECK(!addresses.empty(), "there is somewhere to go");
  const bool all_v4 = std::ranges::all_of(addresses, IsV4);
  std::string target = all_v4 ? "ipv4:" : "ipv6:";
  std::string_view gap;
  for (const SocketAddress& each : addresses) {
    const uint16_t port = ntohs(IsV4(each) ? AsV4(each).sin_port : AsV6(each).sin6_port);
    target += gap;
    target += all_v4 ? fmt::format("{}:{}", each.ToString(), port)
                     : fmt::format("[{}{}]:{}", IsV4(each) ? "::ffff:" : "", each.ToString(), port);
    gap = ",";
  }
  return target;
}

Host::Host(std::string name, uint16_t port)
    : name_(std::move(name)), port_(port), found_(LookUp(name_, port_, AI_NUMERICHOST)) {
  if (found_.ok()) {
    good_until_ = Deadline::max();
  } else {
    found_ = MakeStatus(StatusCode::kDeadlineExceeded, "no answer from the resolver");
  }
}

Addresses Host::Find(Deadline deadline) {
  const Deadline now = SteadyClock::now();
  if (!asked_.valid() && now >= good_until_) Ask();
  if (!asked_.valid()) return found_;
  const Deadline until = found_.ok() ? now : deadline;
  if (until == Deadline::max()) {
    asked_.wait();
  } else if (asked_.wait_until(until) != std::future_status::ready) {
    return found_;
  }
  Addresses answer = asked_.get();
  // If a lookup fails, keep the addresses of the last successful one.
  if (answer.ok() || !found_.ok()) found_ = std::move(answer);
  if (found_.ok()) good_until_ = SteadyClock::now() + kGoodFor;
  return found_;
}

// Starts a lookup on a detached thread, which may outlive this Host and so captures only copies.
void Host::Ask() {
  auto promise = std::make_shared<std::promise<Addresses>>();
  asked_ = promise->get_future();
  try {
    std::thread([promise, name = name_, port = port_] {
      promise->set_value(LookUp(name, port, 0));
    }).detach();
  } catch (const std::system_error& error) {
    promise->set_value(MakeStatus(StatusCode::kDeadlineExceeded,
                                  std::string("cannot ask the resolver: ") + error.what()));
  }
}

}  // namespace kvd::machine

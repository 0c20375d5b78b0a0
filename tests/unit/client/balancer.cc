#include "tests/unit/client/balancer.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <vector>

#include "common/check.h"

namespace kvd::client {
namespace {

sockaddr_in LoopbackAt(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

// False: one of them is closed.
bool Carry(int from, int to) {
  std::array<char, 4096> chunk{};
  const ssize_t got = recv(from, chunk.data(), chunk.size(), 0);
  return got > 0 && send(to, chunk.data(), static_cast<size_t>(got), MSG_NOSIGNAL) == got;
}

}  // namespace

Balancer::Balancer(const std::string& target, int lost_connections, Lost how)
    : listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = LoopbackAt(0);
  socklen_t size = sizeof address;
  KVD_CHECK(bind(listener_, reinterpret_cast<sockaddr*>(&address), size) == 0, "a free port");
  getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size);
  port_ = ntohs(address.sin_port);
  listen(listener_, 16);
  Repoint(target);
  thread_ = std::thread(&Balancer::Serve, this, lost_connections, how);
}

void Balancer::Repoint(const std::string& target) {
  target_port_ = std::stoi(target.substr(target.rfind(':') + 1));
}

Balancer::~Balancer() {
  stopping_ = true;
  thread_.join();
  close(listener_);
}

void Balancer::Serve(int lost_connections, Lost how) {
  std::vector<int> clients;
  std::vector<std::thread> relays;
  while (!stopping_) {
    pollfd waiting{listener_, POLLIN, 0};
    if (poll(&waiting, 1, 10) <= 0) continue;
    const int client = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
    if (client < 0) continue;
    clients.push_back(client);
    if (lost_connections-- <= 0) {
      relays.emplace_back(&Balancer::Relay, this, client, target_port_.load());
    } else if (how == Lost::kClosed) {
      shutdown(client, SHUT_RDWR);
    }
  }
  for (std::thread& relay : relays) relay.join();
  for (const int client : clients) close(client);
}

void Balancer::Relay(int client, int target_port) const {
  const sockaddr_in address = LoopbackAt(target_port);
  const int server = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  bool is_open = connect(server, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  while (is_open && !stopping_) {
    std::array<pollfd, 2> ends = {{{client, POLLIN, 0}, {server, POLLIN, 0}}};
    poll(ends.data(), ends.size(), 10);
    is_open = target_port == target_port_ && (ends[0].revents == 0 || Carry(client, server)) &&
              (ends[1].revents == 0 || Carry(server, client));
  }
  close(server);
  shutdown(client, SHUT_RDWR);
}

}  // namespace kvd::client

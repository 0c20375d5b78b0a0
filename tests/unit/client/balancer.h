// A TCP balancer on 127.0.0.1 with a lost target: its first connections stay silent or are closed,
// and the later ones lead to a server. Without lost connections it is a tunnel.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

namespace kvd::client {

class Balancer {
 public:
  enum class Lost : uint8_t { kSilent, kClosed };

  // `target`: "127.0.0.1:PORT".
  Balancer(const std::string& target, int lost_connections, Lost how);
  explicit Balancer(const std::string& target) : Balancer(target, 0, Lost::kClosed) {}
  ~Balancer();

  Balancer(const Balancer&) = delete;
  Balancer& operator=(const Balancer&) = delete;

  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  // Breaks the connections, and leads new ones to `target`.
  void Repoint(const std::string& target);

 private:
  void Serve(int lost_connections, Lost how);
  void Relay(int client, int target_port) const;

  int listener_ = -1;
  int port_ = 0;
  std::atomic<int> target_port_ = 0;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace kvd::client

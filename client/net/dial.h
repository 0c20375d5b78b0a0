// Finds a reachable address of one endpoint with plain TCP connections. gRPC's own connecting is
// too slow for this: it backs off, and waits for addresses that never respond.
//
// Addresses are tried in order. The next attempt starts when the previous one has failed or has
// been silent for kHeadStart, and the first to connect wins (as in RFC 8305, "happy eyeballs"). The
// connections are only probes, and are closed again.
//
// A silent address is redialled periodically, in parallel to the first attempt. It may be a load
// balancer with a dead backend, and only a new connection gets another backend.
//
// Threading: confined to one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "client/net/resolve.h"
#include "common/clock.h"
#include "config/host_port.h"

namespace kvd::client {

class TcpProbe {
 public:
  // How long to wait for an address's response before also trying the next address.
  static constexpr Duration kHeadStart = std::chrono::milliseconds(150);

  // How long a connection may stay silent before a fresh one is tried.
  static constexpr Duration kRedialAfter = std::chrono::milliseconds(300);

  // How long a name may take to resolve before the addresses that it had earlier are tried.
  static constexpr Duration kLookupPatience = std::chrono::milliseconds(500);

  static constexpr char kNoAnswer[] = "no answer";

  enum class State : uint8_t { kPending, kConnected, kFailed, kTimedOut };

  // Looks up `at`, and dials its addresses. `known` are dialled too if the lookup fails or is slow.
  // `timeout` starts after the lookup, or a name that always takes longer would never be found.
  TcpProbe(const config::HostPort& at, std::vector<machine::SocketAddress> known, Duration timeout);

  // Dials one address without a lookup.
  TcpProbe(const machine::SocketAddress& address, Deadline deadline);

  TcpProbe(const TcpProbe&) = delete;
  TcpProbe& operator=(const TcpProbe&) = delete;
  ~TcpProbe();

  // Works until `until` at most. It may be called again as long as it returns kPending.
  [[nodiscard]] State Advance(Deadline until);

  // Why there is no connection so far: "connection refused", "no answer", the resolver's message.
  [[nodiscard]] std::string why() const;

  // The addresses that the lookup has found.
  [[nodiscard]] const std::vector<machine::SocketAddress>& found() const { return found_; }

  // After kConnected these give the address that connected, the time that this took, and the time
  // at which the timeout runs out.
  [[nodiscard]] const machine::SocketAddress& address() const { return connected_->address; }
  [[nodiscard]] Duration round_trip() const { return connected_->took; }
  [[nodiscard]] Deadline deadline() const { return deadline_; }

 private:
  struct Socket {
    machine::SocketAddress address;
    int fd = -1;
    std::chrono::steady_clock::time_point began{};
    bool is_repeated = false;  // This attempt is a redial, parallel to the address's first attempt.
  };
  struct Connected {
    machine::SocketAddress address;
    Duration took{};
  };

  void AwaitLookup(Deadline until);
  void EndLookup();
  void StartThoseThatAreDue();
  void RedialTheSilent();
  void Connect(const machine::SocketAddress& address, bool is_repeated);
  void AwaitSockets(Deadline until);
  void Decide(const Socket& attempt);

  std::optional<machine::Host> lookup_;  // Set while the lookup is pending.
  std::string lookup_message_;
  std::vector<machine::SocketAddress> known_;  // Emptied when they move to `untried_`.
  Deadline try_known_at_{};
  std::vector<machine::SocketAddress> found_;

  std::deque<machine::SocketAddress> untried_;
  std::vector<Socket> attempts_;  // Connection attempts in progress.
  Deadline next_start_{};
  Deadline next_redial_{};
  Duration timeout_{};
  Deadline deadline_ = Deadline::max();
  std::string failure_;  // The latest one.
  std::optional<Connected> connected_;
};

}  // namespace kvd::client

// The listening sockets of resp_listen and sentinel_listen, and the addresses by which Sentinels
// name them. Both open and close together.
//
// Threading: confined to one thread at a time.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/status.h"
#include "config/host_port.h"
#include "server/resp/session/master_election.h"

namespace kvd::resp {

class Listeners {
 public:
  struct Addresses {
    config::HostPort redis;
    std::optional<config::HostPort> advertised = {};  // resp_advertise.
    std::optional<config::HostPort> sentinel = {};
  };

  struct Listener {
    int fd = -1;
    bool is_sentinel_only = false;
  };

  explicit Listeners(Addresses at) : at_(std::move(at)) {}
  Listeners(const Listeners&) = delete;
  Listeners& operator=(const Listeners&) = delete;
  ~Listeners() { Close(); }

  // A port 0 becomes the actual port for good. Fails with UNAVAILABLE, and names the setting.
  [[nodiscard]] Status Open();
  void Close();

  [[nodiscard]] bool is_open() const { return !open_.empty(); }
  [[nodiscard]] std::span<const Listener> all() const { return open_; }
  [[nodiscard]] const config::HostPort& address() const { return at_.redis; }

  // Where a client finds the Redis port, if it has reached one of the ports at `local`.
  [[nodiscard]] config::HostPort AddressFor(const config::HostPort& local,
                                            bool is_sentinel_only) const;

  // With the addresses to which other nodes can send their clients, as far as they are known.
  [[nodiscard]] MasterElection::Self Advertised(const topology::NodeCard& self) const;

 private:
  [[nodiscard]] Status Listen(config::HostPort& at, bool is_sentinel_only);

  Addresses at_;
  std::vector<Listener> open_;
};

}  // namespace kvd::resp

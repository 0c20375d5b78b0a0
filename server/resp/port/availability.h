// Decides whether the port takes clients. Redis clients look for another node only when they have
// to reconnect, so a node that cannot serve them must close their connections, and refuse new ones.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/clock.h"
#include "config/host_port.h"
#include "server/node/core/view.h"

namespace kvd::resp {

class Availability {
 public:
  // How long a node may reach no owner. Clients of a Sentinel know other nodes, and leave sooner.
  static constexpr Duration kPatience = std::chrono::seconds(10);
  static constexpr Duration kSentinelPatience = std::chrono::seconds(2);

  // Only a Sentinel is ever kStarting or kStopping.
  enum class State : uint8_t { kStarting, kServing, kCutOff, kStopping };

  explicit Availability(bool is_sentinel)
      : state_(is_sentinel ? State::kStarting : State::kServing) {}

  void Observe(const node::ClusterView& view, bool is_sentinel, Instant now);

  [[nodiscard]] State state() const { return state_; }

 private:
  State state_;
  std::optional<Instant> cut_off_since_;
};

// Whether other nodes can send their clients to `listen`, the resp_listen of the node `self`.
[[nodiscard]] bool CanAdvertise(const config::HostPort& listen, const topology::NodeCard& self);

}  // namespace kvd::resp

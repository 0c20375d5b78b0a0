// Finds a reachable endpoint with plain TCP connections. gRPC's own connecting is too slow for
// this: it backs off, and waits for endpoints that never respond.
//
// Endpoints are tried in order. The next attempt starts when the previous one has failed or has
// been silent for kHeadStart, and the first to connect wins (as in RFC 8305, "happy eyeballs"). The
// connections are only probes, and are closed again.
//
// A silent address is redialled periodically, in parallel to the first attempt. It may be a load
// balancer with a dead backend, and only a new connection gets another backend.
//
// Threading: thread-safe.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/net/resolve.h"
#include "common/clock.h"
#include "config/host_port.h"

namespace kvd::client {

// How long to wait for an endpoint's response before also trying the next endpoint.
inline constexpr Duration kHeadStart = std::chrono::milliseconds(150);

// How long a connection may stay silent before a fresh one is tried.
inline constexpr Duration kRedialAfter = std::chrono::milliseconds(300);

struct DialCandidate {
  size_t endpoint = 0;  // The index in the caller's list of endpoints.
  config::HostPort at;
};

struct DialOutcome {
  struct Connected {
    size_t endpoint = 0;
    std::string target;  // The address that connected, as a gRPC target.
    Duration took{};     // The time to connect: one round trip.
  };

  std::optional<Connected> connected;

  // Why each failed endpoint failed, by endpoint index: "connection refused", "no answer".
  std::map<size_t, std::string> failures;
};

// Dials the candidates until one of them connects, all have failed, or the deadline passes.
[[nodiscard]] DialOutcome DialFirst(const std::vector<DialCandidate>& candidates, Deadline deadline,
                                    Resolver& resolver);

}  // namespace kvd::client

// Resolves an endpoint to socket addresses, with a deadline.
//
// Threading: Resolve() is thread-safe. A Resolver is confined to one thread at a time.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "common/machine/host.h"
#include "config/host_port.h"

namespace kvd::client {

// Deadline::max() means no deadline.
using machine::Deadline;

[[nodiscard]] inline machine::Addresses Resolve(const config::HostPort& at, Deadline deadline) {
  return machine::Host(at.host, at.port).Find(deadline);
}

// Resolves for a caller that tries again. A lookup that misses its deadline goes on, and the next
// call takes it up. Otherwise a name that takes longer than one attempt would never be found.
class Resolver {
 public:
  [[nodiscard]] machine::Addresses Resolve(const config::HostPort& at, Deadline deadline) {
    const Deadline now = std::chrono::steady_clock::now();
    std::erase_if(pending_, [&](const auto& each) { return each.second.stale_at <= now; });
    const auto lookup =
        pending_.try_emplace(at.ToString(), Lookup{{at.host, at.port}, now + kKeptFor}).first;
    machine::Addresses found = lookup->second.host.Find(deadline);
    if (found.status().code() != StatusCode::kDeadlineExceeded) pending_.erase(lookup);
    return found;
  }

 private:
  static constexpr auto kKeptFor = std::chrono::minutes(1);

  struct Lookup {
    machine::Host host;
    Deadline stale_at;
  };

  std::map<std::string, Lookup> pending_;
};

}  // namespace kvd::client

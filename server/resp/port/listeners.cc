#include "server/resp/port/listeners.h"

#include <fmt/format.h>
#include <unistd.h>

#include "common/machine/listen.h"
#include "server/resp/port/availability.h"

namespace kvd::resp {

Status Listeners::Open() {
  KVD_RETURN_IF_ERROR(Listen(at_.redis, /*is_sentinel_only=*/false));
  return at_.sentinel ? Listen(*at_.sentinel, /*is_sentinel_only=*/true) : OkStatus();
}

Status Listeners::Listen(config::HostPort& at, bool is_sentinel_only) {
  const std::vector<int> fds = machine::ListenOn(at.is_wildcard() ? "" : at.host, at.port);
  if (fds.empty()) {
    Close();
    return MakeStatus(
        StatusCode::kUnavailable,
        fmt::format("{}: cannot listen on {}", is_sentinel_only ? "sentinel_listen" : "resp_listen",
                    at.ToString()));
  }
  if (at.port == 0) at.port = machine::PortOf(fds.front());
  for (const int fd : fds) open_.push_back({fd, is_sentinel_only});
  return OkStatus();
}

void Listeners::Close() {
  for (const Listener& listener : std::exchange(open_, {})) close(listener.fd);
}

config::HostPort Listeners::AddressFor(const config::HostPort& local, bool is_sentinel_only) const {
  if (at_.advertised) return *at_.advertised;
  if (is_sentinel_only && !at_.redis.is_wildcard()) return at_.redis;
  return {local.host, at_.redis.port};
}

// If the Redis port is mapped to another number, the Sentinel's outer number is not known.
MasterElection::Self Listeners::Advertised(const topology::NodeCard& self) const {
  MasterElection::Self named{.address = at_.advertised};
  if (!named.address && CanAdvertise(at_.redis, self)) named.address = at_.redis;
  if (!at_.sentinel || !named.address || named.address->port != at_.redis.port) return named;
  if (at_.sentinel->is_wildcard() || at_.sentinel->host == at_.redis.host) {
    named.sentinel_only_address = config::HostPort{named.address->host, at_.sentinel->port};
  } else if (CanAdvertise(*at_.sentinel, self)) {
    named.sentinel_only_address = at_.sentinel;
  }
  return named;
}

}  // namespace kvd::resp

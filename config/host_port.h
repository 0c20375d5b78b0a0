// A host and a port, as in addresses and listeners: "10.0.0.1:7400", "[fd00::3]:7400",
// "db1.example.net:7400". Names are not looked up here.
//
// Pure. Threading: no shared state.
#pragma once

#include <compare>
#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::config {

struct HostPort {
  // An IPv4 address, a canonical IPv6 address without brackets, or a DNS name in lower case. Equal
  // hosts are thus equal strings.
  std::string host;
  uint16_t port = 0;

  // Parses "host:port". Accepts port 0, "any free port" for a listener; callers that dial must
  // reject it. An error message begins with the quoted text and shows the correct form.
  [[nodiscard]] static StatusOr<HostPort> Parse(std::string_view text);

  // Returns "host:port", which Parse() converts back to the same value.
  [[nodiscard]] std::string ToString() const;

  // Whether the host is in 127.0.0.0/8, ::1 or localhost, which other machines cannot reach.
  [[nodiscard]] bool is_loopback() const;

  // Whether the host is 0.0.0.0 or :: (every interface), which can be bound but not dialled.
  [[nodiscard]] bool is_wildcard() const;

  friend auto operator<=>(const HostPort&, const HostPort&) = default;
  friend bool operator==(const HostPort&, const HostPort&) = default;
  friend std::ostream& operator<<(std::ostream& out, const HostPort& at) {
    return out << at.ToString();
  }
};

// Normalizes `host` like HostPort::host: lower case, and IPv6 in canonical form.
[[nodiscard]] std::string CanonicalHost(std::string_view host);

}  // namespace kvd::config

// When a certificate is valid, and from when on its expiry deserves a warning.
//
// Pure. Threading: values.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

namespace kvd::security {

inline constexpr std::chrono::days kCertificateNotice{14};

// A new authority must reach every node and client, which takes longer.
inline constexpr std::chrono::days kAuthorityNotice{90};

struct Validity {
  // True from `notice` before the expiry on, but not before the last quarter of the lifetime.
  [[nodiscard]] bool EndsSoon(std::chrono::sys_seconds now,
                              std::chrono::seconds notice = kCertificateNotice) const {
    return now + std::min<std::chrono::seconds>((expires - issued) / 4, notice) >= expires;
  }

  // An agent, such as SPIFFE's, renews such a certificate, and lets the old one run out.
  [[nodiscard]] bool is_short_lived() const { return expires - issued < std::chrono::days(2); }

  friend bool operator==(const Validity&, const Validity&) = default;

  std::chrono::sys_seconds issued{};
  std::chrono::sys_seconds expires{};
};

struct NamedValidity {
  friend bool operator==(const NamedValidity&, const NamedValidity&) = default;

  std::string name;  // The URI of a client, or the subject of an authority.
  Validity validity;
};

}  // namespace kvd::security

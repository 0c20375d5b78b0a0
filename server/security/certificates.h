// Loads this node's certificate, its key and the trusted CAs, and validates them as a peer would.
// Errors are thus reported here in detail, and not at the peer as "handshake failed".
//
// Reads files. Threading: no shared state.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "common/status.h"
#include "server/security/validity.h"

namespace kvd::security {

struct CertificateFiles {
  std::string authorities;  // The path of the trusted CA certificates (tls.ca_file).
  std::string certificate;  // The path of the node's certificate and intermediates (tls.cert_file).
  std::string key;          // The path of the node's private key (tls.key_file).

  friend bool operator==(const CertificateFiles&, const CertificateFiles&) = default;
};

// The contents of the three PEM files.
struct Certificates {
  std::string authorities;
  std::string chain;
  std::string key;
  std::chrono::sys_seconds issued{};     // notBefore of the node's certificate.
  std::chrono::sys_seconds expires{};    // The earliest notAfter in the chain.
  std::vector<NamedValidity> trusted{};  // The authorities that had not expired when read.

  [[nodiscard]] Validity validity() const { return {issued, expires}; }

  friend bool operator==(const Certificates&, const Certificates&) = default;
};

// Reads the files and checks that they authenticate this node as `uri` at `now`. Fails with
// PERMISSION_DENIED for wrong file permissions (others must not have access to the key),
// UNAVAILABLE if a certificate is not valid yet, and otherwise FAILED_PRECONDITION. The message
// names the setting, the file and the remedy.
[[nodiscard]] StatusOr<Certificates> ReadCertificates(const CertificateFiles& files,
                                                      const std::string& uri,
                                                      std::chrono::sys_seconds now);

[[nodiscard]] std::vector<NamedValidity> ExpiringAuthorities(const Certificates& certificates,
                                                             std::chrono::sys_seconds now);

[[nodiscard]] bool IsValidFor(const Certificates& certificates, const std::string& host);

// Formats `time` like "2027-03-01 12:00 UTC".
[[nodiscard]] std::string FormatTime(std::chrono::sys_seconds time);

}  // namespace kvd::security

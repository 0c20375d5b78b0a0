// Makes and reads certificates with OpenSSL. New keys are ECDSA P-256.
//
// Threading: no shared state.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

// Both are PEM.
struct CertificateAndKey {
  std::string certificate;
  std::string key;
};

struct CertificateRequest {
  std::string name;                  // The common name, which is only for people.
  std::string uri;                   // Of an authority: the prefix of its cluster's identities.
  std::vector<std::string> hosts{};  // Names and IP addresses. With none, it cannot serve.
  int days = 0;
};

struct CertificateFacts {
  std::vector<std::string> uris{};
  std::vector<std::string> hosts{};
  std::string issuer{};
  std::string key{};  // "sha256:" and the hash of the public key, by which it is revoked.
  std::chrono::sys_seconds valid_from{};
  std::chrono::sys_seconds valid_until{};
  bool is_authority = false;
  std::string fingerprint{};  // "sha256:" and the hash of the whole certificate.
};

// Certificates are valid since a day ago, because the clock of a host may be behind.
inline constexpr int kBackdatedDays = 1;

Result<CertificateAndKey> MakeAuthority(const CertificateRequest& request);

// The result expires with its authority at the latest. Fails if that has expired, or if none of its
// certificates belongs to its key.
Result<CertificateAndKey> IssueCertificate(const CertificateAndKey& authority,
                                           const CertificateRequest& request);

// All certificates in `pem`, of which there must be one. Errors call it `name`.
Result<std::vector<CertificateFacts>> ParseCertificates(const std::string& pem,
                                                        const std::string& name);

Result<std::string> ReadPem(const std::string& file);

// The first certificate of a file.
Result<CertificateFacts> ReadCertificate(const std::string& file);

// The failure for a certificate or key that cannot be used.
[[nodiscard]] Failure BadCertificate(std::string message);

}  // namespace kvd::kvctl

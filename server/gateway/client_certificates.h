// The certificates that clients have used at either port of this node, to warn before they expire.
//
// The first use of a renewed certificate replaces the earlier ones of its identity. If one of those
// is used again, another program still has it. It then counts until it has been idle for an hour
// while the renewed one is in use.
//
// Threading: thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <ctime>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/security/identity.h"
#include "server/security/rules.h"

namespace kvd::gateway {

// The clock by which OpenSSL judges certificates. It is cheap enough for every call.
[[nodiscard]] inline std::chrono::sys_seconds CertificateTime() {
  return std::chrono::sys_seconds(std::chrono::seconds(std::time(nullptr)));
}

class ClientCertificates {
 public:
  // Beyond `capacity`, the certificate that expires last is forgotten.
  explicit ClientCertificates(size_t capacity = 4096) : capacity_(capacity) {}

  // Ignores short-lived certificates.
  void OnUse(const security::ClientCertificate& certificate, std::chrono::sys_seconds now)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Leaves out those that `rules` revoke. A certificate is forgotten a day after both its expiry
  // and its last use.
  [[nodiscard]] std::vector<security::NamedValidity> Expiring(const security::Rules& rules,
                                                              std::chrono::sys_seconds now)
      ABSL_LOCKS_EXCLUDED(mu_);

 private:
  using Id = std::tuple<std::string, std::chrono::sys_seconds, security::KeyHash>;  // URI, expiry.

  struct Use {
    security::ClientCertificate certificate;
    std::chrono::sys_seconds at;
  };

  void PruneLocked(std::chrono::sys_seconds now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const size_t capacity_;
  absl::Mutex mu_;
  std::map<Id, Use> last_uses_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::gateway

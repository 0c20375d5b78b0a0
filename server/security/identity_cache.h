// The identities of the certificates that were seen lately. gRPC shows a client's certificate with
// each call, and parsing it costs far more than the call.
//
// Threading: confined to one thread.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "server/security/identity.h"

namespace kvd::security {

class IdentityCache {
 public:
  using OnUse = std::function<void(const ClientCertificate&, std::chrono::sys_seconds now)>;

  // Of() calls `on_use` at the first use of a certificate, and then once a minute.
  IdentityCache(std::string uri_prefix, OnUse on_use)
      : uri_prefix_(std::move(uri_prefix)), on_use_(std::move(on_use)) {}

  // Text that is no certificate gives an identity without a role and a URI.
  [[nodiscard]] Identity Of(std::string_view pem, std::chrono::sys_seconds now);

 private:
  struct Entry {
    ClientCertificate certificate;
    std::chrono::sys_seconds reported_at{};
  };

  // Returns nullptr if `pem` is no certificate.
  [[nodiscard]] Entry* Add(std::string_view pem);

  const std::string uri_prefix_;
  const OnUse on_use_;
  std::map<std::string, Entry, std::less<>> known_;
};

}  // namespace kvd::security

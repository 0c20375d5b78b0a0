// The identities of the certificates that were seen lately. gRPC shows a client's certificate with
// each call, and parsing it costs far more than the call.
//
// Threading: confined to one thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "server/security/identity.h"

namespace kvd::security {

class IdentityCache {
 public:
  explicit IdentityCache(std::string uri_prefix) : uri_prefix_(std::move(uri_prefix)) {}

  // Text that is no certificate gives an identity without a role and a URI.
  [[nodiscard]] Identity Of(std::string_view pem);

 private:
  const std::string uri_prefix_;
  std::map<std::string, Identity, std::less<>> known_;
};

}  // namespace kvd::security

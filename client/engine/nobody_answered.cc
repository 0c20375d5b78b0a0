#include "client/engine/nobody_answered.h"

#include "common/link_failure.h"

namespace kvd::client {

Error NobodyAnswered(std::string whys, bool not_authenticated) {
  if (whys.empty()) whys = "out of time";
  Error error{.kind = ErrorKind::kUnreachable, .message = "no endpoint answered: " + whys};
  if (not_authenticated) {
    error = {ErrorKind::kRefused, Reason::kUnauthenticated, "not authenticated: " + whys};
  }
  if (whys.find(link_failure::kRefused) != std::string::npos)
    error.metadata[kConnectionRefused] = "true";
  if (whys.find(kExpired) != std::string::npos) error.metadata[kCertificateExpired] = "true";
  if (whys.find(kPlaintext) != std::string::npos) error.metadata[kNoTls] = "true";
  return error;
}

}  // namespace kvd::client

// The credentials of connections, from the names of PEM files. The files are read for each new
// connection, so a client outlives its certificate.
//
// Threading: thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "client/result.h"

namespace grpc {
class ChannelCredentials;
}

namespace kvd::client {

class Credentials {
 public:
  using Grpc = std::shared_ptr<grpc::ChannelCredentials>;

  // Plaintext without `tls`. Fails with kBadRequest, naming the file, if one cannot be read, is not
  // PEM, or if one of certificate and key is missing.
  static Result<std::shared_ptr<Credentials>> Open(const std::optional<Tls>& tls);

  Credentials(std::optional<Tls> tls, Grpc first) : tls_(std::move(tls)), last_(std::move(first)) {}

  // From the files as they are now; as they last were if one is gone or is a pipe.
  [[nodiscard]] Grpc Current() ABSL_LOCKS_EXCLUDED(mu_);

  // nullopt: plaintext.
  [[nodiscard]] const std::optional<Tls>& tls() const { return tls_; }

 private:
  const std::optional<Tls> tls_;
  absl::Mutex mu_;
  Grpc last_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client

// gRPC credentials from PEM files. The files are read for each new connection, so a running client
// picks up renewed certificates. gRPC does not start before Current() is called, so a process may
// fork until then.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/security/credentials.h>

#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "client/result.h"

namespace kvd::client {

class Credentials {
 public:
  using Grpc = std::shared_ptr<grpc::ChannelCredentials>;

  // Reads the files in `tls`; nullopt means plaintext. Fails with kBadRequest if a file is
  // unreadable or not PEM, or if only one of certificate and key is given.
  static Result<std::shared_ptr<Credentials>> Open(const std::optional<Tls>& tls);

  Credentials(std::optional<Tls> tls, grpc::SslCredentialsOptions first)
      : tls_(std::move(tls)), last_(std::move(first)) {}

  // Reads the files again. Returns the previous credentials if a file is unreadable or is a pipe.
  [[nodiscard]] Grpc Current() ABSL_LOCKS_EXCLUDED(mu_);

  // The TLS settings given to Open(); nullopt if the client uses plaintext.
  [[nodiscard]] const std::optional<Tls>& tls() const { return tls_; }

 private:
  const std::optional<Tls> tls_;
  absl::Mutex mu_;
  grpc::SslCredentialsOptions last_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::client

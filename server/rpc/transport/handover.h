// Matches a TLS handshake to its connection, so that a failure can be logged with the address.
//
// Neither the socket nor the thread identifies the connection: gRPC does not give the socket to
// OpenSSL, and may start the handshake on another thread. So each port passes one socket to gRPC at
// a time and waits. The next handshake on that port must belong to that socket.
//
// Threading: Pass() is called by the thread that accepts, Take() by any thread.
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "server/security/handshakes.h"

namespace kvd::rpc {

class Handover {
 public:
  // Calls `give`, which passes a socket to gRPC. Returns when the handshake has started, when
  // `is_closed` returns true, or after 10 s.
  void Pass(security::OnHandshakeFailed on_failed, absl::FunctionRef<void()> give,
            absl::FunctionRef<bool()> is_closed) ABSL_LOCKS_EXCLUDED(mu_);

  // Returns the failure callback for the handshake that is starting; empty if there is none.
  [[nodiscard]] security::OnHandshakeFailed Take() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  [[nodiscard]] bool AwaitTaken(absl::Duration at_most) ABSL_LOCKS_EXCLUDED(mu_);

  absl::Mutex mu_;
  security::OnHandshakeFailed waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc

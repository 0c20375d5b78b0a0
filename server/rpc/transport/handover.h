// Tells the TLS handshake of a connection whose it is, so that its failure can name the address.
//
// gRPC gives OpenSSL no socket, and its current versions begin a handshake on another thread than
// the one that handed the socket over. So a port hands over one connection at a time, and the next
// handshake that begins at the port is that connection's.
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
  // Calls `give`, which hands a socket to gRPC. Returns when the handshake has begun, when
  // `is_closed` says that it never will, or after 10 s.
  void Pass(security::OnHandshakeFailed on_failed, absl::FunctionRef<void()> give,
            absl::FunctionRef<bool()> is_closed) ABSL_LOCKS_EXCLUDED(mu_);

  // For a handshake that begins: who hears of its failure. Empty: nobody.
  [[nodiscard]] security::OnHandshakeFailed Take() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  [[nodiscard]] bool AwaitTaken(absl::Duration at_most) ABSL_LOCKS_EXCLUDED(mu_);

  absl::Mutex mu_;
  security::OnHandshakeFailed waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::rpc

// Sends Hello calls to nodes to which there is no link yet, one at a time per node. While a call is
// in flight, further ones are dropped, because callers repeat them. A permanent failure is reported
// as a refusal: the address is not a peer port, a certificate is not trusted, or the host name does
// not resolve.
//
// A node that is not yet a cluster member calls its peers ten times a second, so it keeps the
// connections of successful calls. A member closes each connection after the call.
//
// Threading: thread-safe; answers come on the event loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/rpc/peer/directory.h"
#include "server/rpc/peer/handshake_timeout.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"
#include "server/runtime/runtime.h"
#include "server/topology/founding.h"

namespace kvd::rpc {

class HelloClient {
 public:
  // `timeout` covers both connecting and the response. It grows as a HandshakeTimeout.
  HelloClient(Duration timeout, const Credentials& credentials, EventLoop& loop,
              runtime::Runtime& runtime);
  ~HelloClient();

  void SendHello(const topology::FoundingEffects::Hello& hello) ABSL_LOCKS_EXCLUDED(mu_);

  // Call once the node has a topology. Closes the kept connections, and keeps no further ones.
  void OnMember() ABSL_LOCKS_EXCLUDED(mu_);

  // Cancels the calls in flight and waits for them. Nothing is sent afterwards.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Call;

  // Resolves the address of `hello` to a gRPC target; nullopt if unknown or not resolved yet.
  [[nodiscard]] std::optional<std::string> TargetOf(const topology::FoundingEffects::Hello& hello)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Marks `call` as ended, which may destroy it.
  void End(Call& call) ABSL_LOCKS_EXCLUDED(mu_);

  const Duration timeout_;
  const Credentials& credentials_;
  EventLoop& loop_;
  runtime::Runtime& runtime_;
  absl::Mutex mu_;
  // The latest call to each node, by node name.
  std::map<std::string, std::shared_ptr<Call>> calls_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, HandshakeTimeout> timeouts_ ABSL_GUARDED_BY(mu_);
  Directory directory_ ABSL_GUARDED_BY(mu_);
  bool is_member_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::rpc

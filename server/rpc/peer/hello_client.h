// Sends Hello calls to nodes with which there is no link yet, one at a time per node. While one is
// on its way, further ones are dropped, because they repeat. A failure that will not pass by itself
// is reported as a refusal: the address is no node's port for nodes, a certificate is not trusted,
// or the name is unknown on this machine.
//
// A node without a topology calls its peers ten times a second, so it keeps the connections on
// which it was answered. A member closes each connection after the call.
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
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"
#include "server/runtime/runtime.h"
#include "server/topology/founding.h"

namespace kvd::rpc {

class HelloClient {
 public:
  // `timeout`: for connecting, and the answer.
  HelloClient(Duration timeout, const Credentials& credentials, EventLoop& loop,
              runtime::Runtime& runtime);
  ~HelloClient();

  void SendHello(const topology::FoundingEffects::Hello& hello) ABSL_LOCKS_EXCLUDED(mu_);

  // The node has a topology: closes the connections that were kept, and keeps no further ones.
  void OnMember() ABSL_LOCKS_EXCLUDED(mu_);

  // Waits for calls that are on their way. Nothing is sent afterwards.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Call;

  // As gRPC takes it; nullopt: it is not known, or not yet.
  [[nodiscard]] std::optional<std::string> TargetOf(const topology::FoundingEffects::Hello& hello)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Marks `call` as ended, which may destroy it.
  void End(Call& call) ABSL_LOCKS_EXCLUDED(mu_);

  const Duration timeout_;
  const Credentials& credentials_;
  EventLoop& loop_;
  runtime::Runtime& runtime_;
  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<Call>> calls_ ABSL_GUARDED_BY(mu_);  // The last per name.
  Directory directory_ ABSL_GUARDED_BY(mu_);
  bool is_member_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::rpc

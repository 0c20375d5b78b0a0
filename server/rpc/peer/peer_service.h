// kvd.peer.v1.Peer, the side that is called: Hello calls, and links that other nodes open.
//
// Threading: Answer() is called by the shard; Start() and Stop() by one thread.
#pragma once

#include <grpcpp/generic/async_generic_service.h>

#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "kvd/peer/v1/peer.grpc.pb.h"
#include "server/rpc/peer/links.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"
#include "server/rpc/transport/refusals.h"
#include "server/runtime/runtime.h"
#include "server/topology/founding.h"

namespace kvd::rpc {

class PeerService {
 public:
  PeerService(EventLoop& loop, runtime::Runtime& runtime, Links& links,
              const Credentials& credentials, Refusals& refusals)
      : loop_(loop),
        runtime_(runtime),
        links_(links),
        credentials_(credentials),
        refusals_(refusals) {}

  // Before the server is built, and after it started.
  void Register(grpc::ServerBuilder& builder);
  void Start();

  void Answer(topology::HelloId id, const topology::HelloResponse& response)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Refuses Hello calls that the node will not answer any more.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  class HelloCall;
  class LinkCall;
  class UnknownCall;

  // What is answered; whoever cannot prove to be the node that he says is told of.
  [[nodiscard]] grpc::Status ToStatus(const Refusal& refusal, const grpc::ServerContext& call);

  // Has the node answer a Hello, if it is from the node that it says it is from.
  void Ask(HelloCall& call) ABSL_LOCKS_EXCLUDED(mu_);

  EventLoop& loop_;
  runtime::Runtime& runtime_;
  Links& links_;
  const Credentials& credentials_;
  Refusals& refusals_;
  BytesService<::kvd::peer::v1::Peer> service_;
  const int hello_ = service_.IndexOf("Hello");
  grpc::AsyncGenericService unknown_;
  absl::Mutex mu_;
  std::map<topology::HelloId, HelloCall*> waiting_ ABSL_GUARDED_BY(mu_);
  uint64_t last_id_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::rpc

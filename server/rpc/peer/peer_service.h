// The server side of kvd.peer.v1.Peer: Hello calls, and links that other nodes open.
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
#include "server/rpc/transport/unary_call.h"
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

  // Call Register() before the server is built, and Start() after it has started.
  void Register(grpc::ServerBuilder& builder);
  void Start();

  void Answer(topology::HelloId id, const topology::HelloResponse& response)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Refuses all pending and future Hello calls.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  using HelloCall = PlainCall<peer_pb::Peer, peer_pb::HelloRequest, peer_pb::HelloResponse>;
  class LinkCall;
  class UnknownCall;

  // Converts a refusal to a gRPC status, and logs callers that failed authentication.
  [[nodiscard]] grpc::Status ToStatus(const Refusal& refusal, const grpc::ServerContext& call);

  void Refuse(HelloCall& call, const Refusal& refusal);

  // Passes a Hello to the node, if the caller's certificate matches the name that it claims.
  void Ask(HelloCall& call) ABSL_LOCKS_EXCLUDED(mu_);

  EventLoop& loop_;
  runtime::Runtime& runtime_;
  Links& links_;
  const Credentials& credentials_;
  Refusals& refusals_;
  BytesService<::kvd::peer::v1::Peer> service_;
  grpc::AsyncGenericService unknown_;
  absl::Mutex mu_;
  std::map<topology::HelloId, HelloCall*> waiting_ ABSL_GUARDED_BY(mu_);
  uint64_t last_id_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::rpc

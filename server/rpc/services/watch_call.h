// One stream of KV.Watch. It writes one update at a time, so gRPC's flow control paces the watch.
//
// Threading: confined to the first event loop.
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <optional>

#include "kvd/v1/kv.grpc.pb.h"
#include "server/gateway/watch_gateway.h"
#include "server/rpc/codec/convert_watch.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

// Deletes itself when the stream is over.
class WatchCall final : private gateway::WatchGateway::Stream {
 public:
  struct Service {
    BytesService<::kvd::v1::KV>& service;
    ClientPort& port;
    gateway::WatchGateway& watches;
  };

  // Requests the next incoming stream from gRPC.
  static void New(const Service& service);

 private:
  explicit WatchCall(const Service& service) : service_(service) {}

  void Send(node::WatchUpdate update) override;
  void End(const Refusal& why) override;

  void Began(bool ok);
  void WriteNext();
  void Written(bool ok);
  void Finish();
  void Finished();
  void Gone();
  void DeleteIfDone();

  const Service service_;
  grpc::ServerContext context_;
  grpc::ByteBuffer request_;
  grpc::ServerAsyncWriter<::kvd::v1::WatchResponse> stream_{&context_};
  Tag began_{[this](bool ok) { Began(ok); }};
  Tag written_{[this](bool ok) { Written(ok); }};
  Tag finished_{[this](bool) { Finished(); }};
  Tag gone_{[this](bool) { Gone(); }};
  std::optional<node::WatchId> id_;
  std::optional<UpdateWriter>
      rest_;  // Set while further responses of the update are to be written.
  std::optional<grpc::Status> end_;
  bool is_busy_ = true;   // The beginning, a write or the end is pending.
  bool is_gone_ = false;  // gRPC is done with the call.
};

}  // namespace kvd::rpc

// kvd.v1.KV: the operations of clients on keys.
//
// Threading: Start() and Stop() are called by one thread.
#pragma once

#include "kvd/v1/kv.grpc.pb.h"
#include "server/gateway/watch_gateway.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/services/pipeline_call.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class KvService {
 public:
  KvService(EventLoop& loop, ClientPort& port, gateway::WatchGateway& watches)
      : loop_(loop), port_(port), watches_(watches) {}

  [[nodiscard]] BytesService<::kvd::v1::KV>& service() { return service_; }

  // Starts accepting calls. REQUIRES: the gRPC server has started.
  void Start();

  // Ends all watches, and each pipeline stream once its operations in flight are answered.
  void Stop();

 private:
  EventLoop& loop_;
  ClientPort& port_;
  gateway::WatchGateway& watches_;
  Pipelines pipelines_{.loop = loop_, .port = port_};
  BytesService<::kvd::v1::KV> service_;
};

}  // namespace kvd::rpc

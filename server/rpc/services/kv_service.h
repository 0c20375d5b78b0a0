// kvd.v1.KV: the operations of clients on keys.
//
// Threading: Start() and Stop() are called by one thread.
#pragma once

#include <vector>

#include "kvd/v1/kv.grpc.pb.h"
#include "server/gateway/watch_gateway.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/services/pipeline_call.h"
#include "server/rpc/transport/bytes_service.h"

namespace kvd::rpc {

class KvService {
 public:
  // Serves operations on the loops of all `ports`, and watches on that of the first.
  KvService(const ClientPorts& ports, gateway::WatchGateway& watches);

  [[nodiscard]] BytesService<::kvd::v1::KV>& service() { return service_; }

  // Starts accepting calls. REQUIRES: the gRPC server has started.
  void Start();

  // Ends all watches, and each pipeline stream once its operations in flight are answered.
  void Stop();

 private:
  void StartUnaryCalls(ClientPort& port);

  ClientPort& first_port_;
  gateway::WatchGateway& watches_;
  std::vector<Pipelines> pipelines_;  // One for each port.
  BytesService<::kvd::v1::KV> service_;
};

}  // namespace kvd::rpc

// Implements kvd.v1.Cluster: this node's view of the cluster. Each call collects the view from the
// shards.
//
// Threading: Start() is called by one thread.
#pragma once

#include "kvd/v1/cluster.grpc.pb.h"
#include "server/rpc/peer/links.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/runtime/runtime.h"

namespace kvd::rpc {

class ClusterService {
 public:
  ClusterService(runtime::Runtime& runtime, ClientPort& port, const Links& links)
      : runtime_(runtime), port_(port), links_(links) {}

  [[nodiscard]] BytesService<::kvd::v1::Cluster>& service() { return service_; }

  // Starts accepting calls. REQUIRES: the gRPC server has started.
  void Start();

 private:
  template <typename Request, typename Response>
  void StartQuestion(const char* method);

  runtime::Runtime& runtime_;
  ClientPort& port_;
  const Links& links_;
  BytesService<::kvd::v1::Cluster> service_;
};

}  // namespace kvd::rpc

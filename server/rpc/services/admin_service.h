// Implements kvd.v1.Admin: changes to the cluster, and to the log level of this node.
//
// Threading: Start() is called by one thread.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "common/log.h"
#include "kvd/v1/admin.grpc.pb.h"
#include "server/rpc/services/cache_needs.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/bytes_service.h"

namespace kvd::rpc {

class AdminService {
 public:
  // The settings of this node that operators may examine or change at run time.
  struct Tuning {
    std::string node;

    // Sets the log level and returns the previous one. Called on the event loop. `asked_by` names
    // the operator in the log.
    std::function<LogLevel(LogLevel level, const std::string& asked_by)> set_log_level;

    std::function<CacheNeeds()> cache_needs;  // Called on the event loop.
  };

  AdminService(ClientPort& port, Tuning tuning) : port_(port), tuning_(std::move(tuning)) {}

  [[nodiscard]] BytesService<::kvd::v1::Admin>& service() { return service_; }

  // Starts accepting calls. REQUIRES: the gRPC server has started.
  void Start();

 private:
  ClientPort& port_;
  const Tuning tuning_;
  BytesService<::kvd::v1::Admin> service_;
};

}  // namespace kvd::rpc

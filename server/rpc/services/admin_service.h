// kvd.v1.Admin: changes of the cluster, and of the node that is asked.
//
// Threading: Start() is called by one thread.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "common/log.h"
#include "kvd/v1/admin.grpc.pb.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/bytes_service.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class AdminService {
 public:
  // The node itself, as far as operators may change it while it runs.
  struct Tuning {
    std::string node;  // Its name.

    // From now on lines below `level` are not written. Returns the level before. Called on the
    // event loop; `asked_by` is for the log.
    std::function<LogLevel(LogLevel level, const std::string& asked_by)> set_log_level;
  };

  AdminService(EventLoop& loop, ClientPort& port, Tuning tuning)
      : loop_(loop), port_(port), tuning_(std::move(tuning)) {}

  // To be registered with the server.
  [[nodiscard]] BytesService<::kvd::v1::Admin>& service() { return service_; }

  // After the server started.
  void Start();

 private:
  EventLoop& loop_;
  ClientPort& port_;
  const Tuning tuning_;
  BytesService<::kvd::v1::Admin> service_;
};

}  // namespace kvd::rpc

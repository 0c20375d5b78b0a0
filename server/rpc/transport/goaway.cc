#include "server/rpc/transport/goaway.h"

#include <grpcpp/alarm.h>

#include "absl/synchronization/notification.h"

// The class behind grpc_server. The library exports this method, but no installed header declares
// it. kvd fails to link with a gRPC release that lacks the method.
namespace grpc_core {
class Server {
 public:
  void SendGoaways();
};
}  // namespace grpc_core

namespace kvd::rpc {

// Calls gRPC's internal method from an alarm callback, because gRPC's internals work only on a
// thread that is inside a call of gRPC.
void SendGoaways(grpc::Server& server) {
  auto* core = reinterpret_cast<grpc_core::Server*>(server.c_server());
  absl::Notification sent;
  grpc::Alarm now;
  now.Set(gpr_now(GPR_CLOCK_MONOTONIC), [&](bool) {
    core->SendGoaways();
    sent.Notify();
  });
  sent.WaitForNotification();
}

}  // namespace kvd::rpc

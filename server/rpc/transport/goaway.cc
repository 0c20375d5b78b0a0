#include "server/rpc/transport/goaway.h"

#include <grpcpp/alarm.h>

#include "absl/synchronization/notification.h"

// What a grpc_server is. The library has this method, no header that is installed does. Where a
// release of gRPC has it no longer, kvd does not link.
namespace grpc_core {
class Server {
 public:
  void SendGoaways();
};
}  // namespace grpc_core

namespace kvd::rpc {

// On a thread of gRPC: its core does nothing outside of one of its own calls.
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

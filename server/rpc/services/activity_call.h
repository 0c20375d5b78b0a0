// Serves Admin.GetActivity. It needs no shard, so an overloaded node answers it too.
//
// Threading: as UnaryCall.
#pragma once

#include "kvd/v1/admin.grpc.pb.h"
#include "server/rpc/services/admin_service.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/unary_call.h"

namespace kvd::rpc {

class ActivityCall final
    : public UnaryCall<pb::Admin, pb::GetActivityRequest, pb::GetActivityResponse> {
 public:
  // `tuning` must outlive the call.
  static void New(const Method& method, ClientPort& port, const AdminService::Tuning& tuning) {
    (new ActivityCall(method, port, tuning))->Announce();
  }

 private:
  ActivityCall(const Method& method, ClientPort& port, const AdminService::Tuning& tuning)
      : UnaryCall(method), port_(port), tuning_(tuning) {}

  void AnnounceNext() override { New(method(), port_, tuning_); }
  void Handle() override;

  ClientPort& port_;
  const AdminService::Tuning& tuning_;
};

}  // namespace kvd::rpc

// Serves Admin.GetActivity. It needs no shard, so an overloaded node answers it too.
//
// Threading: as UnaryCall.
#pragma once

#include <string_view>

#include "kvd/v1/admin.grpc.pb.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/unary_call.h"

namespace kvd::rpc {

class ActivityCall final
    : public UnaryCall<pb::Admin, pb::GetActivityRequest, pb::GetActivityResponse> {
 public:
  // `node` is this node's name, and must outlive the call.
  static void New(const Method& method, ClientPort& port, std::string_view node) {
    (new ActivityCall(method, port, node))->Announce();
  }

 private:
  ActivityCall(const Method& method, ClientPort& port, std::string_view node)
      : UnaryCall(method), port_(port), node_(node) {}

  void AnnounceNext() override { New(method(), port_, node_); }
  void Handle() override;

  ClientPort& port_;
  const std::string_view node_;
};

}  // namespace kvd::rpc

// Serves Admin.GetActivity. It needs no shard, so an overloaded node answers it too.
//
// Threading: as UnaryCall.
#pragma once

#include "kvd/v1/admin.grpc.pb.h"
#include "server/rpc/services/admin_service.h"
#include "server/rpc/services/client_port.h"
#include "server/rpc/transport/unary_call.h"

namespace kvd::rpc {

using ActivityCall = PlainCall<pb::Admin, pb::GetActivityRequest, pb::GetActivityResponse>;

void GetActivity(ActivityCall& call, ClientPort& port, const AdminService::Tuning& tuning);

}  // namespace kvd::rpc

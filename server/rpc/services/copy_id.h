// Which copy of a standby (common/standby.h) has made a gRPC call.
//
// Threading: confined to the loop of the call.
#pragma once

#include <grpcpp/server_context.h>

#include <charconv>
#include <cstdint>
#include <variant>

#include "common/standby.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

// 0 if the call names none, or no number.
[[nodiscard]] inline uint64_t CopyIdOf(const grpc::ServerContext& call) {
  const auto& metadata = call.client_metadata();
  const auto found = metadata.find(kCopyIdHeader);
  uint64_t id = 0;
  if (found != metadata.end())
    (void)std::from_chars(found->second.begin(), found->second.end(), id);
  return id;
}

// nullptr unless a write is asked for.
[[nodiscard]] inline node::Command* AskedCommand(Asked& asked) {
  return std::get_if<node::Command>(std::get_if<node::Operation>(&asked));
}

}  // namespace kvd::rpc

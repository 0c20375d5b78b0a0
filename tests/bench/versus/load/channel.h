// The connections of the loads that call gRPC directly.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <memory>
#include <string>

namespace kvd::bench {

// A channel with a connection of its own. Aborts if nobody answers at `endpoint`.
[[nodiscard]] std::shared_ptr<grpc::Channel> ConnectedChannel(
    const std::string& endpoint, grpc::ChannelArguments arguments = {});

}  // namespace kvd::bench

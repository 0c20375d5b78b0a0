#include "tests/bench/versus/load/channel.h"

#include <grpcpp/create_channel.h>

#include <chrono>

#include "common/check.h"

namespace kvd::bench {

std::shared_ptr<grpc::Channel> ConnectedChannel(const std::string& endpoint,
                                                grpc::ChannelArguments arguments) {
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Both cost the caller CPU in every call.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  auto channel = grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments);
  KVD_CHECK(channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(10)),
            "connect to " + endpoint);
  return channel;
}

}  // namespace kvd::bench

#include "server/rpc/transport/channel.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>

namespace kvd::rpc {

std::shared_ptr<grpc::Channel> NewPeerChannel(
    const std::string& address, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
    Duration connect_timeout) {
  const int connect_ms = static_cast<int>(Milliseconds(connect_timeout));
  grpc::ChannelArguments arguments;
  // Do not share connections between channels: a new channel to the same address would inherit the
  // old channel's dead connection and its backoff.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // Ignore proxies named in the environment.
  // Neither is used, and both cost time in every message of a link.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  // Keepalive pings only close dead TCP connections. kvd's heartbeats detect failed nodes.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10000);
  // A peer that needs long for a handshake needs long for a ping too.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, std::max(3000, connect_ms * 3 / 5));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 2000);
  // Despite its name, this is the connect timeout for TCP, TLS and HTTP/2 together.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, connect_ms);
  arguments.SetMaxReceiveMessageSize(kMaxFrameBytes);
  arguments.SetMaxSendMessageSize(kMaxFrameBytes);
  return grpc::CreateCustomChannel(address, credentials, arguments);
}

}  // namespace kvd::rpc

// Channels between nodes. channel.cc has the reason for each setting.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <string>

#include "common/clock.h"

namespace kvd::rpc {

// The largest gRPC message to or from a client. It fits a batch of 4 MiB plus overhead.
inline constexpr int kMaxMessageBytes = 5 << 20;

// The largest one between nodes. It fits the events of a batch that writes 4 MiB and touches 4 MiB.
inline constexpr int kMaxFrameBytes = 2 * kMaxMessageBytes;

// Returns a channel that shares its connection with no other channel. `connect_timeout` limits the
// time until the channel can carry calls.
[[nodiscard]] std::shared_ptr<grpc::Channel> NewPeerChannel(
    const std::string& address, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
    Duration connect_timeout);

}  // namespace kvd::rpc

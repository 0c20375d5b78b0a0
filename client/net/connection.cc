#include "client/net/connection.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/net/grpc_time.h"

namespace kvd::client {
namespace {

// The message size limit. It fits the largest value and its key; gRPC's default of 4 MiB does not.
constexpr int kMaxMessageBytes = 5 * 1024 * 1024;

grpc::ChannelArguments Arguments(const ConnectionOptions& options, const Seal& seal) {
  grpc::ChannelArguments arguments;
  seal.AddTo(arguments);
  arguments.SetMaxReceiveMessageSize(kMaxMessageBytes);
  arguments.SetMaxSendMessageSize(kMaxMessageBytes);
  // Do not share subchannels, or a new channel would inherit an earlier one's reconnect back-off.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // The client repeats attempts by itself. With its own retries, gRPC 1.51 never ends a stream that
  // gets a proxy's HTTP error during a write.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  // Keepalives detect a node that vanished silently. Nodes allow one ping every 5 s.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5000);
  arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, options.authority);
  return arguments;
}

}  // namespace

bool Connection::IsReady() const {
  return channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
}

std::shared_ptr<grpc::Channel> MakeChannel(const ConnectionOptions& options, const Seal& seal) {
  return grpc::CreateCustomChannel(options.target, options.credentials->Current(),
                                   Arguments(options, seal));
}

ChannelOpener::ChannelOpener(ConnectionOptions options, Duration redial_after)
    : options_(std::move(options)),
      redial_after_(redial_after),
      first_(options_),
      next_redial_(std::chrono::steady_clock::now() + redial_after) {}

ChannelOpener::State ChannelOpener::Advance(Deadline until) {
  // gRPC only works on a handshake while a thread waits for that channel. So this waits once even
  // if `until` has passed.
  for (bool has_waited = false;; has_waited = true) {
    const auto state = first_.channel->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_READY) return Choose(first_);
    // A failure of the fresh channel is ignored, because it may only have hit a node's limit of
    // connections per address.
    if (fresh_ && fresh_->channel->GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_READY) {
      return Choose(*fresh_);
    }
    if (state == GRPC_CHANNEL_SHUTDOWN) return State::kBadCredentials;
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) return State::kFailed;
    const Deadline now = std::chrono::steady_clock::now();
    if (has_waited && now >= until) return State::kPending;
    if (has_waited && now >= next_redial_) {
      fresh_.emplace(options_);
      next_redial_ = now + redial_after_;
      continue;
    }
    Wait(state, until);
  }
}

ChannelOpener::State ChannelOpener::Choose(const Contender& winner) {
  winner.seal.Close();
  opened_ = winner.channel;
  return State::kOpen;
}

// The two channels take turns. Whose turn it is carries over to the next slice, or short slices
// would all go to the same channel.
void ChannelOpener::Wait(grpc_connectivity_state state_of_first, Deadline until) {
  constexpr Duration kTurn = std::chrono::milliseconds(20);
  until = std::min(until, next_redial_);
  if (fresh_) {
    until = std::min(until, std::chrono::steady_clock::now() + kTurn);
    is_turn_of_fresh_ = !is_turn_of_fresh_;
  }
  if (is_turn_of_fresh_) {
    fresh_->channel->WaitForStateChange(GRPC_CHANNEL_CONNECTING, ToGrpc(until));
  } else {
    first_.channel->WaitForStateChange(state_of_first, ToGrpc(until));
  }
}

}  // namespace kvd::client

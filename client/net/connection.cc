#include "client/net/connection.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "client/net/grpc_time.h"
#include "client/net/handshake.h"
#include "config/host_port.h"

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

std::string HostOf(const std::string& authority) {
  const auto at = config::HostPort::Parse(authority);
  return at.ok() ? at->host : authority;
}

// Waits until the channel is ready or has failed; nullopt if it is still connecting at `until`.
std::optional<OpenedChannel> AwaitHandshakes(const std::shared_ptr<grpc::Channel>& channel,
                                             const ConnectionOptions& options, Deadline until,
                                             Deadline deadline) {
  while (true) {
    const auto state = channel->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_READY) return OpenedChannel{.channel = channel};
    if (state == GRPC_CHANNEL_SHUTDOWN)
      return OpenedChannel{.why = "the TLS files were not accepted"};
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) {
      const auto soon = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
      Trouble trouble = WhyNoHandshake(options.target, HostOf(options.authority),
                                       options.credentials->tls(), std::min(deadline, soon));
      return OpenedChannel{.why = std::move(trouble.why),
                           .not_authenticated = trouble.not_authenticated};
    }
    if (!channel->WaitForStateChange(state, ToGrpc(std::min(until, deadline)))) return std::nullopt;
  }
}

Deadline FromNow(Duration time) {
  return std::chrono::steady_clock::now() + time;
}

// Like AwaitHandshakes(), but races `first` against a new channel. A failure of the new channel is
// ignored, because it may only have hit a node's limit of connections per address.
std::optional<OpenedChannel> RaceAFreshChannel(const std::shared_ptr<grpc::Channel>& first,
                                               const ConnectionOptions& options, Deadline until,
                                               Deadline deadline) {
  // gRPC only works on a handshake while a thread waits for that channel, so wait for each in turn.
  constexpr Duration kTurn = std::chrono::milliseconds(20);
  const Seal seal;
  const auto fresh = MakeChannel(options, seal);
  while (std::chrono::steady_clock::now() < std::min(until, deadline)) {
    if (auto opened = AwaitHandshakes(first, options, FromNow(kTurn), deadline)) return opened;
    if (fresh->GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_READY) {
      seal.Close();
      return OpenedChannel{fresh};
    }
    fresh->WaitForStateChange(GRPC_CHANNEL_CONNECTING, ToGrpc(std::min(FromNow(kTurn), deadline)));
  }
  return std::nullopt;
}

OpenedChannel TryToOpen(const ConnectionOptions& options, Duration redial_after,
                        Deadline deadline) {
  const Seal seal;
  const auto first = MakeChannel(options, seal);
  auto opened = AwaitHandshakes(first, options, FromNow(redial_after), deadline);
  while (!opened && std::chrono::steady_clock::now() < deadline) {
    opened = RaceAFreshChannel(first, options, FromNow(redial_after), deadline);
  }
  if (opened && opened->channel == first) seal.Close();
  if (opened) return *std::move(opened);
  return {.why = "connected, but no answer: frozen, or not kvd", .timed_out = true};
}

}  // namespace

bool Connection::IsReady() const {
  return channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
}

std::shared_ptr<grpc::Channel> MakeChannel(const ConnectionOptions& options, const Seal& seal) {
  return grpc::CreateCustomChannel(options.target, options.credentials->Current(),
                                   Arguments(options, seal));
}

// The endpoint may be a balancer with a lost target. gRPC before 1.61 may also take a good
// connection for a failed one, because it reads errno too late (grpc/grpc#35064).
OpenedChannel OpenChannel(const ConnectionOptions& options, Duration redial_after,
                          Deadline deadline) {
  OpenedChannel first = TryToOpen(options, redial_after, deadline);
  if (!IsUnexplained(first.why)) return first;
  OpenedChannel second = TryToOpen(options, redial_after, deadline);
  return second.timed_out ? first : second;
}

}  // namespace kvd::client

#include "server/rpc/server.h"

#include <fmt/format.h>
#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/check.h"
#include "server/rpc/peer/handshake_timeout.h"
#include "server/rpc/transport/channel.h"
#include "server/rpc/transport/goaway.h"
#include "server/runtime/steady_clock.h"

namespace kvd::rpc {
namespace {

// The peer port's connection limit. It allows for a link per member, Hello calls and stray callers.
constexpr uint32_t kMaxPeerConnections = 1024;

// During shutdown, once no request is in flight, the server stops waiting for clients that have
// sent nothing for this long.
constexpr Duration kSilence = std::chrono::seconds(1);

const runtime::SteadyClock kClock;

// How long the shutdown waits for the last frames to be sent to peers.
constexpr Duration kLastFrames = std::chrono::seconds(1);

// gRPC adds reflection to every server of a program that is linked with it.
class WithoutReflection final : public grpc::ServerBuilderOption {
 public:
  void UpdateArguments(grpc::ChannelArguments* /*arguments*/) override {}
  void UpdatePlugins(std::vector<std::unique_ptr<grpc::ServerBuilderPlugin>>* plugins) override {
    std::erase_if(*plugins,
                  [](const auto& plugin) { return plugin->name() == "proto_server_reflection"; });
  }
};

void Configure(grpc::ServerBuilder& builder, Duration handshake_timeout) {
  // Limits how long a connection that never completes its handshake occupies a slot.
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                             static_cast<int>(Milliseconds(handshake_timeout)));
  // Limits the calls in flight per connection. Further calls queue in the client.
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, 1024);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, 60000);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10000);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 5000);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 2);
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);  // Channelz is unused and slows calls.
}

Status CannotListen(const std::string& address, std::string_view key) {
  return MakeStatus(
      StatusCode::kUnavailable,
      fmt::format("cannot listen on {} ({}): the port is in use, or the address is not "
                  "of this host",
                  address, key));
}

}  // namespace

Server::Server(const Options& options, Credentials& credentials, runtime::Runtime& runtime,
               Logger& logger)
    : options_(options),
      credentials_(credentials),
      refusals_(std::make_shared<Refusals>(logger, kClock)),
      loops_({.clients = options.client_loops, .links = options.link_loops}, runtime),
      authorizer_(options.rules, [this](const std::string& key,
                                        LogLine line) { refusals_->Tell(key, std::move(line)); }),
      flood_meter_(options.max_inflight_bytes),
      receive_quota_(options.max_inflight_bytes),
      gateway_(runtime, authorizer_, options.max_inflight_bytes, logger),
      watches_(runtime, authorizer_, gateway_.metrics()),
      ports_(NewPorts(logger)),
      health_(loops_.first()),
      kv_(ports_, watches_),
      admin_(*ports_.front(), options.tuning),
      links_({.credentials = credentials,
              .self = options.self,
              .connect_timeout = options.peer_connect},
             loops_.for_links(), runtime, logger,
             [this](const auto& forwards) { gateway_.OnForwards(forwards); }),
      cluster_(runtime, *ports_.front(), links_),
      peer_(loops_.first(), runtime, links_, credentials, *refusals_),
      hello_client_(options.peer_connect, credentials, loops_.first(), runtime),
      limiter_(
          {.max_connections = options.max_connections,
           .port = Refusals::Port::kClients,
           .refusals = refusals_,
           .flood_meter = &flood_meter_,
           .on_accepted =
               [this](size_t open) {
                 loops_.first().PostAtOnce([this, open] { receive_quota_.SetConnections(open); });
               },
           .on_full =
               [&runtime] { runtime.Enqueue(node::kFirstShard, &node::Node::OnConnectionLimit); }}),
      peer_limiter_({.max_connections = kMaxPeerConnections,
                     .port = Refusals::Port::kPeers,
                     .refusals = refusals_}) {
  KVD_CHECK(runtime.shards() > 1 || options.client_loops + options.link_loops == 1,
            "a node with one shard has one loop");
}

ClientPorts Server::NewPorts(Logger& logger) {
  ClientPorts ports;
  for (EventLoop* loop : loops_.for_clients()) {
    ports.emplace_back(new ClientPort{.loop = *loop,
                                      .gateway = gateway_,
                                      .credentials = credentials_,
                                      .response_timeout = {*loop, logger},
                                      .flood_meter = flood_meter_,
                                      .receive_quota = receive_quota_});
  }
  return ports;
}

Server::~Server() {
  Stop(Duration::zero());
}

Status Server::Start() {
  Status status = StartClientServer();
  if (status.ok()) status = StartPeerServer();
  if (!status.ok()) {
    Abandon();
    return status;
  }
  kv_.Start();
  admin_.Start();
  cluster_.Start();
  health_.Start();
  peer_.Start();
  loops_.Start();
  ports_.front()->response_timeout.Start([this] { gateway_.Tick(); });
  for (size_t i = 1; i < ports_.size(); ++i) ports_[i]->response_timeout.Start();
  limiter_.Start();
  peer_limiter_.Start();
  return OkStatus();
}

// Cleans up after a failed Start(), when no call has been requested and no loop is running.
void Server::Abandon() {
  limiter_.Close();
  peer_limiter_.Close();
  if (client_server_ != nullptr) client_server_->Shutdown();
  loops_.Stop();
  client_server_ = nullptr;
}

Status Server::StartClientServer() {
  grpc::EnableDefaultHealthCheckService(false);
  grpc::reflection::InitProtoReflectionServerBuilderPlugin();
  grpc::ServerBuilder builder;
  Configure(builder, /*handshake_timeout=*/std::chrono::seconds(10));
  if (!options_.reflection) builder.SetOption(std::make_unique<WithoutReflection>());
  // This limit is above kvd's own, so that a slightly oversized message reaches BytesService and
  // gets a helpful refusal. Beyond this limit, gRPC rejects the message.
  builder.SetMaxReceiveMessageSize(4 * kMaxMessageBytes);
  builder.SetMaxSendMessageSize(kMaxMessageBytes);
  builder.SetResourceQuota(receive_quota_.quota());
  if (!limiter_.Open(options_.listen, builder, credentials_.ForClients()).ok()) {
    return CannotListen(options_.listen, "listen");
  }
  builder.RegisterService(&kv_.service());
  builder.RegisterService(&admin_.service());
  builder.RegisterService(&cluster_.service());
  builder.RegisterService(&health_.service());
  client_server_ = loops_.ServeClients(builder);
  if (client_server_ == nullptr) return CannotListen(options_.listen, "listen");
  return OkStatus();
}

Status Server::StartPeerServer() {
  grpc::ServerBuilder builder;
  Configure(builder, HandshakeTimeout(options_.peer_connect).longest());
  builder.SetOption(std::make_unique<WithoutReflection>());
  builder.SetMaxReceiveMessageSize(kMaxFrameBytes);
  builder.SetMaxSendMessageSize(kMaxFrameBytes);
  if (!peer_limiter_.Open(options_.peer_listen, builder, credentials_.ForNodes()).ok()) {
    return CannotListen(options_.peer_listen, "peer_listen");
  }
  peer_.Register(builder);
  peer_server_ = loops_.ServePeers(builder);
  if (peer_server_ == nullptr) return CannotListen(options_.peer_listen, "peer_listen");
  return OkStatus();
}

void Server::SetRules(std::shared_ptr<const security::Rules> rules) {
  authorizer_.SetRules(std::move(rules));
  loops_.first().Post([this] { watches_.CheckRights(); });
}

void Server::AddMetrics(observability::MetricsPage& page) {
  gateway_.AddTo(page);
  refusals_->AddTo(page);
  uint64_t broken_off = 0;
  for (const auto& port : ports_) broken_off += port->response_timeout.broken_off();
  ResponseTimeout::AddTo(page, broken_off);
  credentials_.AddTo(page);
}

void Server::SetMaxInflightBytes(uint64_t bytes) {
  flood_meter_.SetMaxInflightBytes(bytes);
  gateway_.SetMaxInflightBytes(bytes);
  loops_.first().PostAtOnce([this, bytes] { receive_quota_.SetMaxInflightBytes(bytes); });
}

void Server::SetServing(bool serving) {
  health_.SetServing(serving);
}

// Sends GOAWAY repeatedly, because a connection that is still in its handshake does not get it.
void Server::SendClientsAway(Duration at_most) {
  health_.Stop();
  kv_.Stop();
  gateway_.fair_queue().Drain(kClock.Now());
  limiter_.Close();
  const runtime::SteadyClock clock;
  const Instant begun = clock.Now();
  for (Instant now = begun; now - begun < at_most; now = clock.Now()) {
    if (!last_busy_at_ || !gateway_.IsIdle()) last_busy_at_ = now;
    const bool all_are_awaited = now - *last_busy_at_ < kSilence;
    if (!limiter_.HasLiveConnection(all_are_awaited ? Duration::max() : kSilence)) return;
    SendGoaways(*client_server_);
    absl::SleepFor(absl::Milliseconds(10));
  }
}

void Server::Stop(Duration grace) {
  if (peer_server_ == nullptr) return;
  SendClientsAway(grace);
  limiter_.CloseConnections();
  client_server_->Shutdown(std::chrono::system_clock::now());
  loops_.AwaitReported();  // Lets calls that arrived before the shutdown reach the node.
  gateway_.AwaitAnswered();
  gateway_.audit().Flush();
  links_.Drain(std::min(grace, kLastFrames));
  hello_client_.Stop();
  peer_.Stop();
  peer_limiter_.Close();
  peer_limiter_.CloseConnections();
  links_.Stop();
  peer_server_->Shutdown(std::chrono::system_clock::now());
  for (const auto& port : ports_) port->response_timeout.Stop();
  loops_.AwaitReported();
  loops_.Stop();
  peer_server_ = nullptr;
  client_server_ = nullptr;
}

void Server::SetLinks(node::LinkSet links) {
  links_.SetTargets(std::move(links));
  hello_client_.OnMember();
  if (!std::exchange(has_topology_, true)) SetServing(true);
}

void Server::Send(std::vector<std::pair<NodeId, node::Frame>> frames) {
  links_.Send(std::move(frames));
}

void Server::SendHello(topology::FoundingEffects::Hello hello) {
  hello_client_.SendHello(hello);
}

void Server::AnswerHello(topology::HelloId id, topology::HelloResponse response) {
  peer_.Answer(id, response);
}

void Server::AnswerCalls(std::vector<node::CallAnswer> answers) {
  gateway_.Answer(std::move(answers));
}

void Server::SendUpdates(std::vector<node::WatchUpdate> updates) {
  gateway_.port_watches().Divert(updates);
  if (updates.empty()) return;
  if (loops_.first().IsCurrent()) return watches_.Deliver(std::move(updates));
  loops_.first().PostAtOnce(
      [this, updates = std::move(updates)]() mutable { watches_.Deliver(std::move(updates)); });
}

}  // namespace kvd::rpc

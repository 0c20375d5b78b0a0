// Everything that uses gRPC: the port for clients, the port for nodes, the links between nodes, and
// the calls that found and join clusters. It is the runtime's way to the network
// (driver/transport.h). README.md explains how the parts belong together.
//
// Threading: Start() and Stop() are called by one thread, the methods of Transport by whichever
// thread runs a shard.
#pragma once

#include <grpcpp/server.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "server/driver/transport.h"
#include "server/gateway/authorizer.h"
#include "server/gateway/gateway.h"
#include "server/observability/metrics_page.h"
#include "server/rpc/peer/hello_client.h"
#include "server/rpc/peer/links.h"
#include "server/rpc/peer/peer_service.h"
#include "server/rpc/services/admin_service.h"
#include "server/rpc/services/cluster_service.h"
#include "server/rpc/services/health_service.h"
#include "server/rpc/services/kv_service.h"
#include "server/rpc/transport/connection_limiter.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"
#include "server/rpc/transport/refusals.h"
#include "server/rpc/transport/response_timeout.h"
#include "server/runtime/runtime.h"

namespace kvd::rpc {

class Server final : public driver::Transport {
 public:
  struct Options {
    std::string listen;       // host:port of clients; port 0 picks a free one.
    std::string peer_listen;  // Likewise for peers.
    Uuid self;
    Duration peer_connect;
    uint32_t max_connections;        // Of clients.
    uint64_t response_budget_bytes;  // Of values that clients have yet to read.
    bool reflection;
    std::vector<config::AuthRule> rules;  // See Authorizer.
    AdminService::Tuning tuning;
  };

  Server(const Options& options, Credentials& credentials, runtime::Runtime& runtime,
         Logger& logger);
  ~Server() override;

  // Binds both ports and serves; before Runtime::Start(). UNAVAILABLE, naming the port, if one is
  // taken.
  [[nodiscard]] Status Start();

  // grpc.health.v1: whether to send clients here. Set by itself once the node has a topology.
  void SetServing(bool serving);

  // What clients may do from now on; on any thread.
  void SetRules(std::vector<config::AuthRule> rules) { authorizer_.SetRules(std::move(rules)); }

  // Of what clients asked since the start, and of the certificate; on any thread.
  void AddMetrics(observability::MetricsPage& page) {
    gateway_.metrics().AddTo(page);
    refusals_->AddTo(page);
    response_timeout_.AddTo(page);
    credentials_.AddTo(page);
  }

  void SetMaxConnections(uint32_t most) { limiter_.SetMaxConnections(most); }
  void SetResponseBudget(uint64_t bytes) { gateway_.response_budget().SetCapacity(bytes); }

  // Refuses new connections, sends clients elsewhere and waits until they have left, for up to
  // `at_most`. What they still ask is answered. Clients that are silent though nothing is underway
  // are not waited for.
  void SendClientsAway(Duration at_most);

  // Does the same, for up to `grace`, and breaks off whatever connections are left, of peers too.
  // The runtime must still run: it answers what is underway.
  void Stop(Duration grace);

  void SetLinks(node::LinkSet links) override;
  void Send(std::vector<std::pair<NodeId, node::Frame>> frames) override;
  void SendHello(topology::FoundingEffects::Hello hello) override;
  void AnswerHello(topology::HelloId id, topology::HelloResponse response) override;
  void AnswerCalls(std::vector<node::CallAnswer> answers) override;

 private:
  [[nodiscard]] Status StartClientServer();
  [[nodiscard]] Status StartPeerServer();
  void Abandon();

  const Options options_;
  Credentials& credentials_;
  const std::shared_ptr<Refusals> refusals_;
  EventLoop loop_;
  gateway::Authorizer authorizer_;
  ResponseTimeout response_timeout_;
  Gateway gateway_;
  ClientPort port_;
  HealthService health_;
  KvService kv_;
  AdminService admin_;
  ClusterService cluster_;
  Links links_;
  PeerService peer_;
  HelloClient hello_client_;
  ConnectionLimiter limiter_;
  ConnectionLimiter peer_limiter_;
  std::unique_ptr<grpc::Server> client_server_;
  std::unique_ptr<grpc::Server> peer_server_;
  std::optional<Instant> last_busy_at_;  // Since clients are sent away.
  bool has_topology_ = false;            // Shard.
};

}  // namespace kvd::rpc

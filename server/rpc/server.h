// Everything that uses gRPC: the port for clients, the port for nodes, the links between nodes, and
// the calls that found and join clusters. It is the runtime's way to the network
// (driver/transport.h). README.md explains how the parts belong together.
//
// Threading: Start() and Stop() are called by one thread, the methods of Transport by the threads
// of all shards at once.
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
#include "server/gateway/watch_gateway.h"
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
#include "server/rpc/transport/event_loops.h"
#include "server/rpc/transport/flood_meter.h"
#include "server/rpc/transport/receive_quota.h"
#include "server/rpc/transport/refusals.h"
#include "server/runtime/runtime.h"

namespace kvd::rpc {

class Server final : public driver::Transport {
 public:
  struct Options {
    std::string listen;       // host:port for clients; port 0 picks a free one.
    std::string peer_listen;  // host:port for other nodes.
    Uuid self;
    Duration peer_connect;
    uint32_t max_connections;     // The connection limit of the client port.
    uint64_t max_inflight_bytes;  // Sizes the budgets for requests and for unread answers.
    bool reflection;
    std::shared_ptr<const security::Rules> rules;
    AdminService::Tuning tuning;

    // See EventLoops::Counts. REQUIRES: the defaults, if the runtime has one shard.
    uint32_t client_loops = 1;
    uint32_t link_loops = 0;
  };

  Server(const Options& options, Credentials& credentials, runtime::Runtime& runtime,
         Logger& logger);
  ~Server() override;

  // Binds both ports and starts serving. Call before Runtime::Start(). Fails with UNAVAILABLE if a
  // port is in use.
  [[nodiscard]] Status Start();

  // Sets the status of grpc.health.v1. It becomes true automatically once the node has a topology.
  void SetServing(bool serving);

  // Replaces the authorization rules, and ends the watches that they do not allow. Thread-safe.
  // REQUIRES: started.
  void SetRules(std::shared_ptr<const security::Rules> rules);

  // Adds the metrics of requests, refusals and the certificate. Thread-safe.
  void AddMetrics(observability::MetricsPage& page);

  // Other ports for clients share these.
  [[nodiscard]] Gateway& gateway() { return gateway_; }
  [[nodiscard]] Refusals& refusals() { return *refusals_; }

  void SetMaxConnections(uint32_t most) { limiter_.SetMaxConnections(most); }
  void SetMaxInflightBytes(uint64_t bytes);  // REQUIRES: started.

  // Refuses new connections, sends GOAWAY to clients, and waits up to `at_most` for them to
  // disconnect. Their remaining requests are answered. Idle clients are not waited for once no
  // request is in flight.
  void SendClientsAway(Duration at_most);

  // Calls SendClientsAway(grace), then closes all remaining connections of clients and peers. The
  // runtime must still be running, to answer the requests in flight.
  void Stop(Duration grace);

  void SetLinks(node::LinkSet links) override;
  void Send(std::vector<std::pair<NodeId, node::Frame>> frames) override;
  void SendHello(topology::FoundingEffects::Hello hello) override;
  void AnswerHello(topology::HelloId id, topology::HelloResponse response) override;
  void AnswerCalls(std::vector<node::CallAnswer> answers) override;
  void SendUpdates(std::vector<node::WatchUpdate> updates) override;

 private:
  [[nodiscard]] ClientPorts NewPorts(Logger& logger);
  [[nodiscard]] Status StartClientServer();
  [[nodiscard]] Status StartPeerServer();
  void Abandon();

  const Options options_;
  Credentials& credentials_;
  const std::shared_ptr<Refusals> refusals_;
  EventLoops loops_;
  gateway::Authorizer authorizer_;
  FloodMeter flood_meter_;
  ReceiveQuota receive_quota_;
  Gateway gateway_;
  gateway::WatchGateway watches_;  // Used only on the first loop.
  const ClientPorts ports_;
  HealthService health_;
  KvService kv_;
  AdminService admin_;
  Links links_;
  ClusterService cluster_;
  PeerService peer_;
  HelloClient hello_client_;
  ConnectionLimiter limiter_;
  ConnectionLimiter peer_limiter_;
  std::unique_ptr<grpc::Server> client_server_;
  std::unique_ptr<grpc::Server> peer_server_;
  std::optional<Instant> last_busy_at_;  // When SendClientsAway() last saw a request in flight.
  bool has_topology_ = false;            // The node has a topology. Used only by the first shard.
};

}  // namespace kvd::rpc

// One HTTP/2 connection to one endpoint. It exists only after a successful handshake, so any call
// made on it must be assumed to have reached the node. It is never re-established.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/channel.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <tuple>

#include "client/net/credentials.h"
#include "client/net/resolve.h"
#include "client/net/seal.h"
#include "kvd/v1/admin.grpc.pb.h"
#include "kvd/v1/cluster.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"

namespace kvd::client {

struct Connection {
  size_t endpoint = 0;      // The index in the EndpointList.
  std::string name;         // The endpoint as written in the options.
  bool is_learned = false;  // As in Endpoint.
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::KV::Stub> kv;
  std::unique_ptr<v1::Cluster::Stub> cluster;
  std::unique_ptr<v1::Admin::Stub> admin;
  mutable std::atomic<uint64_t> checked_in = 0;  // See ClusterGuard::generation().

  // When the first of the attempts began that have failed since the node last served one.
  mutable std::atomic<Deadline> failing_since = Deadline::max();
  mutable std::atomic<bool> is_avoided = false;  // See Failover::Avoid().

  template <typename Stub>
  [[nodiscard]] Stub& stub() const {
    return *std::get<const std::unique_ptr<Stub>&>(std::tie(kv, cluster, admin));
  }

  // False once the connection is known to be broken. Does not reconnect.
  [[nodiscard]] bool IsReady() const;
};

struct ConnectionOptions {
  std::string target;     // The resolved address that accepted a TCP connection.
  std::string authority;  // The node's host:port, checked against its certificate.
  std::shared_ptr<Credentials> credentials;
};

// Returns a channel that connects on first use, and reconnects until `seal` is closed.
[[nodiscard]] std::shared_ptr<grpc::Channel> MakeChannel(const ConnectionOptions& options,
                                                         const Seal& seal);

struct OpenedChannel {
  std::shared_ptr<grpc::Channel> channel{};  // nullptr if the handshakes failed.
  std::string why{};                         // Why the handshakes failed.
  bool timed_out = false;                    // The handshakes failed only by timing out.
  bool not_authenticated = false;            // The node could not authenticate this client.
};

// Does the TLS and HTTP/2 handshakes, blocking at most until the deadline. After each
// `redial_after` without a response, it tries a fresh connection in parallel to the first one.
// A connection that is closed for no known reason is tried once more. The channel is sealed.
[[nodiscard]] OpenedChannel OpenChannel(const ConnectionOptions& options, Duration redial_after,
                                        Deadline deadline);

}  // namespace kvd::client

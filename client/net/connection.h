// One HTTP/2 connection to one endpoint. It exists only after a successful handshake, so any call
// made on it must be assumed to have reached the node. It is never re-established.
//
// Threading: a Connection is thread-safe. A ChannelOpener is confined to one thread at a time.
#pragma once

#include <grpcpp/channel.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>

#include "client/net/credentials.h"
#include "client/net/resolve.h"
#include "client/net/seal.h"
#include "common/clock.h"
#include "kvd/v1/admin.grpc.pb.h"
#include "kvd/v1/cluster.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"

namespace kvd::client {

struct Connection {
  std::string name;  // The endpoint as written in the options.
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::KV::Stub> kv;
  std::unique_ptr<v1::Cluster::Stub> cluster;
  std::unique_ptr<v1::Admin::Stub> admin;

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

// Does the TLS and HTTP/2 handshakes in slices. After each `redial_after` without a response, it
// tries a fresh connection in parallel to the first one. The destructor hangs up those that lost.
class ChannelOpener {
 public:
  enum class State : uint8_t { kPending, kOpen, kFailed, kBadCredentials };

  ChannelOpener(ConnectionOptions options, Duration redial_after);

  // Works until `until` at most. It may be called again as long as it returns kPending.
  [[nodiscard]] State Advance(Deadline until);

  // The sealed channel. It is null until Advance() has returned kOpen.
  [[nodiscard]] const std::shared_ptr<grpc::Channel>& channel() const { return opened_; }

 private:
  struct Contender {
    explicit Contender(const ConnectionOptions& options) : channel(MakeChannel(options, seal)) {}

    const Seal seal;
    const std::shared_ptr<grpc::Channel> channel;
  };

  State Choose(const Contender& winner);
  void Wait(grpc_connectivity_state state_of_first, Deadline until);

  const ConnectionOptions options_;
  const Duration redial_after_;
  const Contender first_;
  std::optional<Contender> fresh_;
  Deadline next_redial_;
  bool is_turn_of_fresh_ = false;
  std::shared_ptr<grpc::Channel> opened_;
};

}  // namespace kvd::client

// Connects to one endpoint and sends it a Ping. The work is done in slices, so a caller's thread
// can begin it and then hand it to a background thread. The stages are a TCP probe, the gRPC
// handshakes and the Ping. If the handshakes fail, the dialer finds out why.
//
// Threading: confined to one thread at a time, and that includes the accessors.
#pragma once

#include <grpcpp/support/status.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/net/async_call.h"
#include "client/net/connection.h"
#include "client/net/dial.h"
#include "client/net/handshake.h"

namespace kvd::client {

class Dialer {
 public:
  struct Options {
    std::string name;  // The endpoint as written in the client's options.
    config::HostPort at;
    std::shared_ptr<Credentials> credentials;
    Duration timeout{};  // It does not include the lookup of the name.
    // What an earlier lookup has found. These are tried if this one fails or is slow.
    std::vector<machine::SocketAddress> known_addresses{};
  };

  struct Outcome {
    // This is null if no connection was made or the Ping timed out.
    std::shared_ptr<Connection> connection{};

    // With a connection, these are the result of the Ping.
    grpc::Status ping_status{};
    v1::PingResponse ping{};

    // Without a connection, these say why there is none.
    Trouble trouble{};
    bool timed_out = false;
  };

  // Does no I/O and does not start gRPC, so it may be called under a lock.
  explicit Dialer(Options options);

  // Works until there is an outcome, or until `until` at most unless may_block(). It also returns
  // when may_block() becomes true, and when TCP has connected, so that the caller learns that
  // before the slow start of gRPC. REQUIRES: no earlier call has returned an outcome.
  [[nodiscard]] std::optional<Outcome> Advance(Deadline until);

  // Whether the next Advance() diagnoses a failed handshake. That cannot be done in slices, and
  // takes up to about 500 ms.
  [[nodiscard]] bool may_block() const { return stage_ == Stage::kDiagnose; }

  // What to say about the endpoint if the caller gives up now.
  [[nodiscard]] const std::string& why() const { return trouble_.why; }

  // The time that TCP took to connect. It is unset until then.
  [[nodiscard]] std::optional<Duration> round_trip() const { return round_trip_; }

  // The addresses that the lookup has found. It is empty if the lookup has found none.
  [[nodiscard]] const std::vector<machine::SocketAddress>& addresses() const { return addresses_; }

 private:
  enum class Stage : uint8_t { kProbe, kStartHandshake, kHandshake, kDiagnose, kProbeAgain, kPing };

  // Each of these works on one stage, and changes `stage_` if that leads to another.
  std::optional<Outcome> AdvanceStage(Deadline until);
  std::optional<Outcome> Probe(Deadline until);
  std::optional<Outcome> Shake(Deadline until);
  std::optional<Outcome> Diagnose();
  std::optional<Outcome> ProbeAgain(Deadline until);
  std::optional<Outcome> Ping(Deadline until);

  void StartHandshake();
  void StartPing(std::shared_ptr<grpc::Channel> channel);
  [[nodiscard]] Outcome Failure(bool timed_out) const;

  const Options options_;
  Stage stage_ = Stage::kProbe;
  Trouble trouble_{TcpProbe::kNoAnswer};
  std::vector<machine::SocketAddress> addresses_;

  // These three are set once TCP has connected.
  machine::SocketAddress address_;
  std::optional<Duration> round_trip_;
  Deadline deadline_{};

  bool is_second_handshake_ = false;
  std::optional<TcpProbe> probe_;
  std::optional<ChannelOpener> opener_;
  std::shared_ptr<Connection> connection_;
  std::optional<AsyncCall<v1::PingResponse>> ping_;
};

}  // namespace kvd::client

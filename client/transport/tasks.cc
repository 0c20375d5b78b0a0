#include "client/transport/tasks.h"

#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/codec/translate.h"
#include "client/net/async_call.h"
#include "client/net/dialer.h"

namespace kvd::client {
namespace {

PingResult PingResultOf(const v1::PingResponse& ping) {
  return {.cluster_id = Uuid::FromBytes(ping.cluster_id()),
          .cluster = ping.cluster(),
          .version = ping.version(),
          .feature_level = ping.feature_level(),
          .base = ping.base()};
}

class DialTask final : public Task {
 public:
  DialTask(ConnectionId id, Dialer::Options options) : id_(id), dialer_(std::move(options)) {}

  bool Advance(Deadline until) override {
    outcome_ = dialer_.Advance(until);
    return outcome_.has_value();
  }

  [[nodiscard]] bool may_block() const override { return dialer_.may_block(); }

  void Report(Engine& engine, Connections& connections, Instant now) override {
    if (!outcome_) return engine.OnConnecting(id_, dialer_.why(), dialer_.round_trip());
    if (!dialer_.addresses().empty()) connections.addresses[id_.node] = dialer_.addresses();
    if (outcome_->connection == nullptr) {
      return engine.OnConnectFailed(id_,
                                    {.why = outcome_->trouble.why,
                                     .timed_out = outcome_->timed_out,
                                     .not_authenticated = outcome_->trouble.not_authenticated},
                                    now);
    }
    if (!outcome_->ping_status.ok()) {
      Error refusal = Translate(outcome_->ping_status, {.endpoint = outcome_->connection->name});
      return engine.OnConnectFailed(
          id_, {.why = "connected, but does not tell its cluster", .refusal = std::move(refusal)},
          now);
    }
    connections.open[id_] = outcome_->connection;
    engine.OnConnected(id_, PingResultOf(outcome_->ping), now);
  }

 private:
  const ConnectionId id_;
  Dialer dialer_;
  std::optional<Dialer::Outcome> outcome_;
};

template <typename Response>
class QueryTask final : public Task {
 public:
  QueryTask(ConnectionId id, std::shared_ptr<Connection> at, Duration timeout)
      : id_(id), at_(std::move(at)), deadline_(std::chrono::steady_clock::now() + timeout) {}

  bool Advance(Deadline until) override {
    const auto start = [this](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
      if constexpr (kIsPing) {
        return at_->cluster->AsyncPing(context, {}, queue);
      } else {
        return at_->cluster->AsyncGetRing(context, {}, queue);
      }
    };
    if (!call_) call_.emplace(start, deadline_);
    return has_ended_ = call_->Advance(until);
  }

  void Report(Engine& engine, Connections& /*connections*/, Instant now) override {
    if (!has_ended_) return;
    const grpc::Status& status = call_->status();
    const Error error =
        status.ok() ? Nonsense("a ring", at_->name) : Translate(status, {.endpoint = at_->name});
    if constexpr (kIsPing) {
      if (!status.ok()) return engine.OnBase(id_, error, now);
      engine.OnBase(id_, PingResultOf(call_->response()), now);
    } else {
      std::optional<Ring> ring = status.ok() ? FromProto(call_->response()) : std::nullopt;
      if (!ring) return engine.OnRing(id_, error, now);
      engine.OnRing(id_, *std::move(ring), now);
    }
  }

 private:
  static constexpr bool kIsPing = std::is_same_v<Response, v1::PingResponse>;

  const ConnectionId id_;
  const std::shared_ptr<Connection> at_;
  const Deadline deadline_;
  std::optional<AsyncCall<Response>> call_;
  bool has_ended_ = false;
};

}  // namespace

std::unique_ptr<Task> ConnectTask(const action::Connect& connect,
                                  std::shared_ptr<Credentials> credentials,
                                  Connections& connections) {
  return std::make_unique<DialTask>(
      connect.connection,
      Dialer::Options{.name = connect.endpoint.name,
                      .at = connect.endpoint.at,
                      .credentials = std::move(credentials),
                      .timeout = connect.timeout,
                      .known_addresses = connections.addresses[connect.connection.node]});
}

std::unique_ptr<Task> BaseTask(const action::FetchBase& fetch, std::shared_ptr<Connection> at) {
  return std::make_unique<QueryTask<v1::PingResponse>>(fetch.connection, std::move(at),
                                                       fetch.timeout);
}

std::unique_ptr<Task> RingTask(const action::FetchRing& fetch, std::shared_ptr<Connection> at) {
  return std::make_unique<QueryTask<v1::GetRingResponse>>(fetch.connection, std::move(at),
                                                          fetch.timeout);
}

}  // namespace kvd::client

#include "client/net/dialer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/check.h"

namespace kvd::client {
namespace {

constexpr char kConnectedButSilent[] = "connected, but no answer: frozen, or not kvd";

}  // namespace

Dialer::Dialer(Options options) : options_(std::move(options)) {}

std::optional<Dialer::Outcome> Dialer::Advance(Deadline until) {
  while (true) {
    const Stage before = stage_;
    if (auto outcome = AdvanceStage(until)) return outcome;
    if (stage_ == before || before == Stage::kProbe || may_block()) return std::nullopt;
  }
}

std::optional<Dialer::Outcome> Dialer::AdvanceStage(Deadline until) {
  switch (stage_) {
    case Stage::kProbe:
      return Probe(until);
    case Stage::kStartHandshake:
      StartHandshake();
      return std::nullopt;
    case Stage::kHandshake:
      return Shake(until);
    case Stage::kDiagnose:
      return Diagnose();
    case Stage::kProbeAgain:
      return ProbeAgain(until);
    case Stage::kPing:
      break;
  }
  return Ping(until);
}

std::optional<Dialer::Outcome> Dialer::Probe(Deadline until) {
  if (!probe_) probe_.emplace(options_.at, options_.known_addresses, options_.timeout);
  const TcpProbe::State state = probe_->Advance(until);
  if (addresses_.empty()) addresses_ = probe_->found();
  if (state != TcpProbe::State::kConnected) {
    trouble_ = {probe_->why()};
    if (state == TcpProbe::State::kPending) return std::nullopt;
    return Failure(/*timed_out=*/state == TcpProbe::State::kTimedOut);
  }
  address_ = probe_->address();
  round_trip_ = probe_->round_trip();
  // A distant node needs round trips for the probe, TCP, TLS, HTTP/2 and the Ping.
  deadline_ = probe_->deadline() + 5 * probe_->round_trip();
  trouble_ = {kConnectedButSilent};
  stage_ = Stage::kStartHandshake;
  return std::nullopt;
}

void Dialer::StartHandshake() {
  constexpr int kRoundTrips = 4;  // TCP, TLS, HTTP/2, and one for a lost packet.
  probe_.reset();
  opener_.emplace(ConnectionOptions{.target = machine::GrpcTarget({address_}),
                                    .authority = options_.at.ToString(),
                                    .credentials = options_.credentials},
                  TcpProbe::kRedialAfter + kRoundTrips * *round_trip_);
  stage_ = Stage::kHandshake;
}

std::optional<Dialer::Outcome> Dialer::Shake(Deadline until) {
  const ChannelOpener::State state = opener_->Advance(std::min(until, deadline_));
  if (state == ChannelOpener::State::kPending && std::chrono::steady_clock::now() < deadline_) {
    return std::nullopt;
  }
  std::shared_ptr<grpc::Channel> channel = opener_->channel();
  opener_.reset();
  switch (state) {
    case ChannelOpener::State::kPending:
      // If this is the second handshake, the failure of the first says more than the timeout.
      return Failure(/*timed_out=*/!is_second_handshake_);
    case ChannelOpener::State::kBadCredentials:
      trouble_ = {"the TLS files were not accepted"};
      return Failure(/*timed_out=*/false);
    case ChannelOpener::State::kFailed:
      stage_ = Stage::kDiagnose;
      break;
    case ChannelOpener::State::kOpen:
      StartPing(std::move(channel));
      break;
  }
  return std::nullopt;
}

std::optional<Dialer::Outcome> Dialer::Diagnose() {
  const Deadline soon = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
  trouble_ = WhyNoHandshake(machine::GrpcTarget({address_}), options_.at.host,
                            options_.credentials->tls(), std::min(deadline_, soon));
  probe_.emplace(address_, deadline_);
  stage_ = Stage::kProbeAgain;
  return std::nullopt;
}

// A node that has just died looks like one that requires TLS, so the diagnosis only stands if a new
// connection does not fail.
std::optional<Dialer::Outcome> Dialer::ProbeAgain(Deadline until) {
  const TcpProbe::State state = probe_->Advance(until);
  if (state == TcpProbe::State::kPending) return std::nullopt;
  if (state == TcpProbe::State::kFailed) trouble_ = {probe_->why()};
  if (state != TcpProbe::State::kConnected || is_second_handshake_ ||
      !IsUnexplained(trouble_.why)) {
    return Failure(/*timed_out=*/false);
  }
  // The endpoint may be a balancer with a lost target. gRPC before 1.61 may also take a good
  // connection for a failed one, because it reads errno too late (grpc/grpc#35064).
  is_second_handshake_ = true;
  StartHandshake();
  return std::nullopt;
}

void Dialer::StartPing(std::shared_ptr<grpc::Channel> channel) {
  connection_ = std::make_shared<Connection>();
  connection_->name = options_.name;
  connection_->kv = v1::KV::NewStub(channel);
  connection_->cluster = v1::Cluster::NewStub(channel);
  connection_->admin = v1::Admin::NewStub(channel);
  connection_->channel = std::move(channel);
  // A node answers a Ping at once, so one that stays silent does not get all of the timeout.
  const Deadline now = std::chrono::steady_clock::now();
  ping_.emplace(
      [this](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
        return connection_->cluster->AsyncPing(context, {}, queue);
      },
      now + std::min<Duration>(deadline_ - now, options_.timeout / 2));
  trouble_ = {kConnectedButSilent};
  stage_ = Stage::kPing;
}

std::optional<Dialer::Outcome> Dialer::Ping(Deadline until) {
  KVD_CHECK(ping_.has_value(), "a dialer is not advanced after its outcome");
  if (!ping_->Advance(until)) return std::nullopt;
  Outcome outcome{.connection = std::move(connection_),
                  .ping_status = ping_->status(),
                  .ping = std::move(ping_->response())};
  ping_.reset();
  if (outcome.ping_status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
    return Failure(/*timed_out=*/true);
  }
  return outcome;
}

Dialer::Outcome Dialer::Failure(bool timed_out) const {
  return {.trouble = trouble_, .timed_out = timed_out};
}

}  // namespace kvd::client

#include "server/rpc/peer/connector.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/link_failure.h"
#include "config/units.h"
#include "server/rpc/peer/probe.h"
#include "server/rpc/transport/channel.h"
#include "server/runtime/thread_name.h"

namespace kvd::rpc {
namespace {

std::string_view FailureOfProbe(const machine::Addresses& at, ProbeResult probe) {
  if (at.status().code() == StatusCode::kNotFound) return link_failure::kUnresolved;
  if (probe == ProbeResult::kRefused) return link_failure::kRefused;
  return probe == ProbeResult::kNoRoute ? link_failure::kNoRoute : link_failure::kSilent;
}

}  // namespace

Connector::Connector(const Options& options, const Uuid& cluster_id, std::shared_ptr<PeerLink> peer,
                     EventLoop& loop, Logger& logger)
    : options_(options),
      cluster_id_(cluster_id),
      peer_(std::move(peer)),
      loop_(loop),
      logger_(logger),
      timeout_(options.first_look),
      thread_([this] { Run(); }) {}

Connector::~Connector() {
  thread_.join();
}

// Reconnects whenever the link is down. A dying process closes its links before its listening port,
// so the first probe may still connect. Quick first retries then detect its death early.
void Connector::Run() {
  runtime::NameThread("kvd-connect");
  uint64_t opened = 0;
  Duration pause = options_.retry_soon;
  bool listened = false;
  while (peer_->AwaitDown()) {
    const auto found = FindAnyone();
    const bool has_changed = std::exchange(listened, found.has_value()) != found.has_value();
    if (has_changed || !failing_since_ || opened != peer_->opened()) failing_since_ = clock_.Now();
    if (!found) {
      Explain(
          fmt::format("the peer accepts no connection ({}); check that it runs, and that its "
                      "peer_address resolves and passes the firewalls",
                      peer_->failure()));
    } else if (peer_->target().dial) {
      Dial(*found);
    } else {
      peer_->SetFailure(link_failure::kNotDialled);
      Explain("the peer listens, but has not connected to this node; see its log");
    }
    const uint64_t before = std::exchange(opened, peer_->opened());
    // If the peer listens but no link opens, it is probably busy. Probe it less often, because it
    // must later accept the connection of every probe.
    const Duration longest = found ? options_.redial_every : options_.retry_every;
    pause = opened != before ? options_.retry_soon : std::min(2 * pause, longest);
    if (opened != before) {
      timeout_ = options_.first_look;
      handshake_.Reset();
      failing_since_.reset();
      explained_.clear();
    }
    AwaitSettledOr(pause);
  }
  over_ = true;
}

// Waits until a link opens, the peer is retired, `dialled` has ended, or `timeout` has passed.
void Connector::AwaitSettledOr(Duration timeout, Link* dialled) const {
  // Polls, because Abseil's timed waits are disturbed by changes of the wall clock. The interval
  // grows to save CPU time, because a node may be waiting for all its peers at once.
  constexpr Duration kShortestStep = std::chrono::milliseconds(5);
  constexpr Duration kLongestStep = std::chrono::milliseconds(50);
  const uint64_t opened = peer_->opened();
  const auto is_over = [&] {
    return (dialled != nullptr && dialled->IsDone()) || peer_->IsSettled() ||
           peer_->opened() != opened;
  };
  const auto begun = std::chrono::steady_clock::now();
  for (Duration waited{}; waited < timeout && !is_over();
       waited = std::chrono::steady_clock::now() - begun) {
    const Duration step = std::clamp(waited, kShortestStep, kLongestStep);
    absl::SleepFor(absl::FromChrono(std::min(step, timeout - waited)));
  }
}

// Returns the gRPC target of a peer address that accepts connections. The addresses take turns at
// being probed first, because another process may listen at one of them.
std::optional<std::string> Connector::FindAnyone() {
  const auto is_over = [this] { return peer_->IsSettled(); };
  const Duration limit = std::min(timeout_, options_.connect_timeout);
  std::vector<std::string> addresses = {peer_->target().peer_address};
  if (const std::string& other = peer_->target().other_address; !other.empty()) {
    addresses.push_back(other);
  }
  const size_t first = looks_++;
  bool all_refused = true;
  std::string_view failure;  // At the peer_address of the topology.
  for (size_t i = 0; i < addresses.size(); ++i) {
    const size_t index = (first + i) % addresses.size();
    const auto at = directory_.Find(addresses[index]);
    ProbeResult probe = at.ok() ? ProbeAddresses(*at, limit, is_over) : ProbeResult::kUnreachable;
    if (probe == ProbeResult::kRefused) probe = ProbeAddresses(*at, limit, is_over);
    if (probe == ProbeResult::kConnected) return machine::GrpcTarget(*at);
    all_refused = all_refused && probe == ProbeResult::kRefused;
    if (index == 0) failure = FailureOfProbe(at, probe);
  }
  peer_->SetFailure(failure);
  if (all_refused) {
    peer_->ReportRefused();
  } else {
    timeout_ = 2 * limit;
  }
  return std::nullopt;
}

// Returns when the dialled link has ended and gRPC has released it.
void Connector::Dial(const std::string& grpc_target) {
  const node::LinkTarget& target = peer_->target();
  const Duration timeout = handshake_.current();
  const uint64_t opened = peer_->opened();
  const Instant begun = clock_.Now();
  const auto channel =
      NewPeerChannel(grpc_target, options_.credentials.ToNode(target.name), timeout);
  const auto stub = ::kvd::peer::v1::Peer::NewStub(channel);
  const auto link = DialledLink::New(peer_, *stub,
                                     {.cluster_id = cluster_id_.ToString(),
                                      .from = options_.self.ToString(),
                                      .to = target.uuid.ToString()},
                                     loop_);
  // Also stop waiting if the call fails early, which happens if the peer's process is just dying.
  AwaitSettledOr(timeout, link.get());
  peer_->AwaitEndOf(*link);
  link->Cancel();
  link->AwaitDone();
  const grpc::Status& status = link->status();
  if (!status.error_details().empty()) return NoteRefusal(status);
  if (peer_->opened() != opened) return;
  if (!handshake_.OnFailed(clock_.Now() - begun)) {
    peer_->SetFailure(options_.credentials.has_tls() ? link_failure::kHandshake
                                                     : link_failure::kRejected);
    return Explain(
        fmt::format("the connection failed ({}); see the peer's log", status.error_message()));
  }
  peer_->SetFailure(link_failure::kSilent);
  Explain(
      fmt::format("the handshake took more than {}, and the next may take {}; check the load of "
                  "both nodes and of the network",
                  config::FormatDuration(timeout), config::FormatDuration(handshake_.current())));
}

// Says nothing at first, because links are down for a moment whenever a node restarts.
void Connector::Explain(const std::string& why) {
  const Instant now = clock_.Now();
  const auto pause = std::chrono::seconds(why == explained_ ? 600 : 10);
  if (now - *failing_since_ < options_.connect_timeout || now < explained_at_ + pause) return;
  if (peer_->IsSettled()) return;
  explained_ = why;
  explained_at_ = now;
  const node::LinkTarget& target = peer_->target();
  logger_.Write({LogLevel::kWarn,
                 "rpc",
                 "link does not open: " + why,
                 {{"peer", target.name}, {"peer_address", target.peer_address}}});
}

// Logs that the peer refused a link. A refusal may be transient, because nodes learn of membership
// changes at different times.
void Connector::NoteRefusal(const grpc::Status& status) {
  peer_->SetFailure(link_failure::kRejected);
  const uint64_t opened = std::exchange(refused_after_, peer_->opened());
  const bool is_known = std::exchange(refusal_, status.error_message()) == status.error_message();
  if (is_known && opened == refused_after_) return;
  logger_.Write({LogLevel::kInfo,
                 "rpc",
                 "link refused: " + status.error_message(),
                 {{"peer", peer_->target().name}}});
}

}  // namespace kvd::rpc

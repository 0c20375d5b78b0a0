#include "server/rpc/peer/connector.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "server/rpc/peer/probe.h"
#include "server/rpc/transport/channel.h"
#include "server/runtime/thread_name.h"

namespace kvd::rpc {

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
  runtime::NameThread("kvd-link");
  uint64_t opened = 0;
  Duration pause = options_.retry_soon;
  while (peer_->AwaitDown()) {
    const auto found = FindAnyone();
    if (found && peer_->target().dial) Dial(*found);
    const uint64_t before = std::exchange(opened, peer_->opened());
    // If the peer listens but no link opens, it is probably busy. Probe it less often, because it
    // must later accept the connection of every probe.
    const Duration longest = found ? options_.redial_every : options_.retry_every;
    pause = opened != before ? options_.retry_soon : std::min(2 * pause, longest);
    if (opened != before) timeout_ = options_.first_look;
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
  for (size_t i = 0; i < addresses.size(); ++i) {
    const auto at = directory_.Find(addresses[(first + i) % addresses.size()]);
    ProbeResult probe = at.ok() ? ProbeAddresses(*at, limit, is_over) : ProbeResult::kUnreachable;
    if (probe == ProbeResult::kRefused) probe = ProbeAddresses(*at, limit, is_over);
    if (probe == ProbeResult::kConnected) return machine::GrpcTarget(*at);
    all_refused = all_refused && probe == ProbeResult::kRefused;
  }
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
  const auto channel = NewPeerChannel(grpc_target, options_.credentials.ToNode(target.name),
                                      options_.connect_timeout);
  const auto stub = ::kvd::peer::v1::Peer::NewStub(channel);
  const auto link = DialledLink::New(peer_, *stub,
                                     {.cluster_id = cluster_id_.ToString(),
                                      .from = options_.self.ToString(),
                                      .to = target.uuid.ToString()},
                                     loop_);
  // Also stop waiting if the call fails early, which happens if the peer's process is just dying.
  AwaitSettledOr(options_.connect_timeout, link.get());
  peer_->AwaitEndOf(*link);
  link->Cancel();
  link->AwaitDone();
  NoteRefusal(link->status());
}

// Logs that the peer refused a link. A refusal may be transient, because nodes learn of membership
// changes at different times. A status without details only reports a lost connection.
void Connector::NoteRefusal(const grpc::Status& status) {
  if (status.error_details().empty()) return;
  const uint64_t opened = std::exchange(refused_after_, peer_->opened());
  const bool is_known = std::exchange(refusal_, status.error_message()) == status.error_message();
  if (is_known && opened == refused_after_) return;
  logger_.Write({LogLevel::kInfo,
                 "rpc",
                 "link refused: " + status.error_message(),
                 {{"peer", peer_->target().name}}});
}

}  // namespace kvd::rpc

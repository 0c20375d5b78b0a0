// The events that change the NodeTable: dials that end, responses, failures and rings.

#include "client/engine/node_table.h"

#include <algorithm>

#include "client/engine/errors.h"

namespace kvd::client {
namespace {

// How long the other given endpoints have to show that the old cluster still exists.
constexpr Duration kSurveyTimeout = std::chrono::milliseconds(1500);

constexpr Duration kLongestConnectTimeout = std::chrono::seconds(20);

// How long a silent connection is kept if it has a stream, on which late answers can still arrive.
constexpr Duration kSilentStreamKeptFor = std::chrono::seconds(1);

}  // namespace

NodeTable::NodeTable(const Options& options, Actions& actions)
    : actions_(actions),
      may_dial_remote_(options.may_dial_remote),
      guard_(options.cluster, options.is_pinned, options.endpoints.size()) {
  for (const Endpoint& endpoint : options.endpoints) {
    listed_.push_back(static_cast<NodeIndex>(nodes_.size()));
    nodes_.push_back({endpoint});
  }
  for (const std::string& address : options.learned) (void)List(address);
  fixed_count_ = listed_.size();
  has_connected_ = fixed_count_ > options.endpoints.size();
}

NodeIndex NodeTable::List(const std::string& address) {
  const auto at = config::HostPort::Parse(address);
  if (!at.ok() || at->port == 0 || (!may_dial_remote_ && !at->is_loopback())) return kNoNode;
  const auto known = std::ranges::find(
      nodes_, at->ToString(), [](const Node& each) { return each.endpoint.at.ToString(); });
  const auto node = static_cast<NodeIndex>(known - nodes_.begin());
  if (known == nodes_.end()) nodes_.push_back({{.name = address, .at = *at, .is_learned = true}});
  if (std::ranges::find(listed_, node) == listed_.end()) listed_.push_back(node);
  return node;
}

NodeTable::Slot& NodeTable::SlotOf(NodeIndex node, PoolIndex pool) {
  std::deque<Slot>& slots = nodes_[node].slots;
  if (pool >= slots.size()) slots.resize(size_t{pool} + 1);
  return slots[pool];
}

const NodeTable::Slot& NodeTable::SlotOf(NodeIndex node, PoolIndex pool) const {
  static const Slot& unused = *new Slot();
  const std::deque<Slot>& slots = nodes_[node].slots;
  return pool < slots.size() ? slots[pool] : unused;
}

NodeTable::Slot* NodeTable::FindIn(ConnectionId id, Slot::Phase phase) {
  Slot& slot = SlotOf(id.node, id.pool);
  return slot.serial == id.serial && slot.phase == phase ? &slot : nullptr;
}

bool NodeTable::IsOpen(ConnectionId id) const {
  const Slot& slot = SlotOf(id.node, id.pool);
  return slot.serial == id.serial && slot.phase == Slot::Phase::kOpen;
}

void NodeTable::Dial(NodeIndex node, PoolIndex pool, Duration timeout, Instant now) {
  Close(IdOf(node, pool));
  Slot& slot = SlotOf(node, pool);
  slot.phase = Slot::Phase::kConnecting;
  slot.serial = ++last_serial_;
  slot.dialled_at = now;
  slot.tcp_round_trip.reset();
  slot.progress = "no answer";
  actions_.emplace_back(action::Connect{IdOf(node, pool), nodes_[node].endpoint, timeout});
}

void NodeTable::Close(ConnectionId id) {
  Slot& slot = SlotOf(id.node, id.pool);
  if (slot.serial != id.serial || slot.phase == Slot::Phase::kClosed) return;
  slot.phase = Slot::Phase::kClosed;
  changes_.has_closed = true;
  actions_.emplace_back(action::Close{id});
}

void NodeTable::OnConnecting(ConnectionId id, std::string why, std::optional<Duration> round_trip) {
  Slot* slot = FindIn(id, Slot::Phase::kConnecting);
  if (slot == nullptr) return;
  slot->progress = std::move(why);
  slot->tcp_round_trip = round_trip;
}

void NodeTable::OnConnected(ConnectionId id, const PingResult& ping, Instant now) {
  Slot* slot = FindIn(id, Slot::Phase::kConnecting);
  if (slot == nullptr) {
    actions_.emplace_back(action::Close{id});
    return;
  }
  if (id.pool == kSurveyPool) {
    Close(id);
    return OnSurveyed(guard_.IsOurs(ping), now);
  }
  const ClusterGuard::Move move = guard_.Consider(endpoint(id.node), ping);
  const KnownCluster found{ping.cluster_id.value_or(Uuid()), ping.cluster};
  if (move == ClusterGuard::Move::kAfterSurvey) {
    slot->phase = Slot::Phase::kAwaitsSurvey;
    slot->ping = ping;
    slot->progress = "leads to another cluster id, and the other endpoints are being asked";
    return BeginSurvey(id.node, found, now);
  }
  if (move == ClusterGuard::Move::kAtOnce) MoveTo(found);
  Admit(id, ping, now);
}

void NodeTable::Admit(ConnectionId id, const PingResult& ping, Instant now) {
  Slot& slot = SlotOf(id.node, id.pool);
  std::optional<ConnectFailure> failure = guard_.Judge(endpoint(id.node), ping);
  if (!failure) {
    slot = {.phase = Slot::Phase::kOpen,
            .serial = id.serial,
            .connect_timeout = slot.connect_timeout,
            .shortest_response = now - slot.dialled_at,
            .responses = 1};
    has_connected_ = changes_.has_opened = true;
    return;
  }
  // A node without a cluster may be asked what it waits for, unless the cluster id is pinned.
  if (failure->refusal && failure->refusal->reason == Reason::kNodeJoining && !guard_.is_pinned()) {
    slot.phase = Slot::Phase::kUnfounded;
    has_connected_ = true;
  } else {
    Close(id);
  }
  RecordFailure(slot, *std::move(failure), now);
}

void NodeTable::OnConnectFailed(ConnectionId id, ConnectFailure failure, Instant now) {
  Slot* slot = FindIn(id, Slot::Phase::kConnecting);
  if (slot == nullptr) return;
  slot->phase = Slot::Phase::kClosed;
  if (id.pool == kSurveyPool) return OnSurveyed(/*has_old_cluster=*/false, now);
  // Anything may listen at a learned address, so its refusal of the Ping must not end a call.
  if (endpoint(id.node).is_learned) failure.refusal.reset();
  if (failure.timed_out) {
    slot->connect_timeout = std::min(slot->connect_timeout * 3 / 2, kLongestConnectTimeout);
  }
  RecordFailure(*slot, std::move(failure), now);
}

void NodeTable::RecordFailure(Slot& slot, ConnectFailure failure, Instant now) {
  slot.failure = std::move(failure);
  slot.failed_at = now;
  slot.dial_number = ++dial_count_;
  changes_.has_failed = true;
}

// The survey uses new connections, because an old one may outlive the change of a tunnel.
void NodeTable::BeginSurvey(NodeIndex except, const KnownCluster& found, Instant now) {
  if (surveyed_for_) return;
  surveyed_for_ = found;
  for (const NodeIndex node : listed_) {
    if (node != except && !endpoint(node).is_learned) Dial(node, kSurveyPool, kSurveyTimeout, now);
  }
}

void NodeTable::OnSurveyed(bool has_old_cluster, Instant now) {
  const auto is_asked = [this](NodeIndex node) { return SlotOf(node, kSurveyPool).is_pending(); };
  if (!surveyed_for_ || (!has_old_cluster && std::ranges::any_of(listed_, is_asked))) return;
  if (!has_old_cluster) MoveTo(*surveyed_for_);
  surveyed_for_.reset();
  for (const NodeIndex node : listed_) {
    Close(IdOf(node, kSurveyPool));
    for (PoolIndex pool = 0; pool < nodes_[node].slots.size(); ++pool) {
      const Slot& slot = SlotOf(node, pool);
      if (slot.phase == Slot::Phase::kAwaitsSurvey) {
        Admit(IdOf(node, pool), PingResult(slot.ping), now);
      }
    }
  }
}

// What the client has learned is about the old cluster, and so are its open connections.
void NodeTable::MoveTo(const KnownCluster& found) {
  guard_.MoveTo(found);
  ++generation_;
  for (NodeIndex node = 0; node < nodes_.size(); ++node) {
    nodes_[node].avoided_at.reset();
    for (PoolIndex pool = 0; pool < nodes_[node].slots.size(); ++pool) {
      Slot& slot = SlotOf(node, pool);
      if (slot.phase == Slot::Phase::kOpen) Close(IdOf(node, pool));
      if (slot.phase == Slot::Phase::kClosed && slot.failure && slot.failure->refusal) {
        slot.failure.reset();
      }
    }
  }
  listed_.resize(fixed_count_);
  routes_ = {};
  epoch_ = {};
  needs_ring_ = true;
}

void NodeTable::OnResponse(const Sent& sent, Instant now) {
  Slot* slot = FindIn(sent.connection, Slot::Phase::kOpen);
  if (slot == nullptr) return;
  slot->any_silence.OnResponse(sent.sent_at, now);
  if (sent.is_streamed) slot->stream_silence.OnResponse(sent.sent_at, now);
  if (sent.is_streamed || !slot->has_stream) slot->silent_since.reset();
  if (sent.sent_at == Instant()) return;
  slot->shortest_response = std::min(slot->shortest_response, now - sent.sent_at);
  ++slot->responses;
}

void NodeTable::OnFailure(const Sent& sent, const Error& error, Instant now) {
  const ConnectionId id = sent.connection;
  if (error.reason) {
    OnResponse(sent, now);
    if (IsOutOfService(error) || error.reason == Reason::kOutcomeUnknown) Avoid(id.node, now);
    return;
  }
  Slot* slot = FindIn(id, Slot::Phase::kOpen);
  if (IsBrokenConnection(error)) {
    // A proxy may reset one unary call and keep the stream. If the connection itself has broken,
    // the end of the stream reports that.
    if (slot == nullptr || !slot->has_stream) Close(id);
    return;
  }
  if (slot == nullptr || !error.timed_out) return;
  SilenceDetector& silence = sent.is_streamed ? slot->stream_silence : slot->any_silence;
  if (!silence.OnTimeout(sent.sent_at, sent.silence_limit, now)) return;
  Avoid(id.node, now);
  if (!slot->silent_since) slot->silent_since = now;
  ReplaceIfSilent(id, now);
}

// The connection may lead to a dead target of a balancer, and only a new one gets another target.
void NodeTable::ReplaceIfSilent(ConnectionId id, Instant now) {
  const Slot* slot = FindIn(id, Slot::Phase::kOpen);
  if (slot == nullptr || !slot->silent_since) return;
  if (!slot->has_stream || now - *slot->silent_since > kSilentStreamKeptFor) Close(id);
}

void NodeTable::OnServed(NodeIndex node, const ServedBy& served) {
  nodes_[node].avoided_at.reset();
  if (served.owner.empty()) return;
  const std::optional<NodeIndex> owner = routes_.Learn(served.partition, served.owner);
  if (!owner && served.was_forwarded) needs_ring_ = true;
  if (owner && *owner != kNoNode) nodes_[*owner].avoided_at.reset();
}

bool NodeTable::Learn(ConnectionId id, const Ring& ring) {
  if (!IsOpen(id) || ring.epoch < epoch_) return false;
  epoch_ = ring.epoch;
  needs_ring_ = false;
  const std::vector<NodeIndex> before = listed_;
  listed_.resize(fixed_count_);
  std::vector<NodeIndex> members;
  members.reserve(ring.nodes.size());
  for (const RingNode& member : ring.nodes) members.push_back(List(member.address));
  routes_.Learn(ring, members);
  for (const NodeIndex node : before) {
    if (std::ranges::find(listed_, node) != listed_.end()) continue;
    for (PoolIndex pool = 0; pool < nodes_[node].slots.size(); ++pool) Close(IdOf(node, pool));
  }
  return true;
}

Instant NodeTable::LostAt(const Sent& sent, Instant now) const {
  const ConnectionId id = sent.connection;
  const SilenceDetector silence =
      IsOpen(id) ? SlotOf(id.node, id.pool).stream_silence : SilenceDetector();
  return silence.LostAt(sent.sent_at, sent.silence_limit, now);
}

}  // namespace kvd::client

#include "server/topology/founding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/text.h"

namespace kvd::topology {
namespace {

// Whether `binding` is that of a node that joins an existing cluster: a cluster id, but no founder.
bool IsToJoin(const Binding& binding) {
  return !binding.cluster_id.is_nil() && binding.founder.is_nil();
}

}  // namespace

Founding::Founding(Options options)
    : options_(std::move(options)),
      known_(options_.peers),
      binding_(options_.binding),
      topology_(options_.topology),
      asks_(options_.cluster_id || !options_.join.empty() || IsToJoin(options_.binding)) {
  for (const std::string& address : options_.join) known_.push_back({"", address});
  announcing_ = topology_ && topology_->members.size() > 1;
  if (topology_ || !IsFounder()) return;
  if (binding_.cluster_id.is_nil()) {
    Bind({.cluster_id = options_.fresh_cluster_id, .founder = options_.self.uuid});
  } else {
    FoundIfComplete();
  }
}

bool Founding::IsFounder() const {
  if (asks_) return false;
  if (!binding_.cluster_id.is_nil()) return binding_.founder == options_.self.uuid;
  return std::ranges::all_of(options_.peers,
                             [&](const Peer& peer) { return options_.self.name < peer.name; });
}

// Whether this node has just founded the cluster and must still send the topology to some peers.
bool Founding::HandsOn() const {
  return topology_ && !options_.topology && IsFounder() && informed_.size() < options_.peers.size();
}

uint32_t Founding::feature_level() const {
  uint32_t needed = kLowestLevel;
  if (seen_) needed = seen_->feature_level;
  if (topology_) needed = topology_->feature_level;
  return std::min(options_.self.feature_level, std::max(options_.max_feature_level, needed));
}

NodeCard Founding::MakeCard() const {
  NodeCard card = options_.self;
  card.feature_level = feature_level();
  return card;
}

Envelope Founding::MakeEnvelope(const Uuid& to) const {
  return {.cluster_id = topology_ ? topology_->cluster_id : binding_.cluster_id,
          .from = options_.self.uuid,
          .from_incarnation = options_.incarnation,
          .to = to,
          .epoch = topology_ ? topology_->epoch : Epoch{},
          .feature_level = feature_level()};
}

std::vector<Addressee> Founding::Addressees() const {
  if (announcing_) return AddresseesOf(known_, &*topology_, options_.self.uuid);
  return AddresseesOf(known_, seen_ ? &*seen_ : nullptr, options_.self.uuid);
}

// The request asks to join only after this node has durably given up founding its own cluster, and
// has seen a topology that it accepts. A cluster that is too old would admit it, and wait for it.
HelloRequest Founding::MakeHello(const Addressee& to) const {
  const auto known = bound_.find(to.label);
  return {.envelope = MakeEnvelope(known == bound_.end() ? Uuid{} : known->second.uuid),
          .from = MakeCard(),
          .to_name = to.peer.name,
          .terms = options_.terms,
          .found = IsFounder() && !topology_ && !binding_.cluster_id.is_nil(),
          .topology = topology_ ? EncodeTopology(*topology_) : std::string(),
          .join = AwaitsAdmission() && binding_.founder != options_.self.uuid};
}

void Founding::SendHello(const Addressee& to) {
  effects_.hellos.push_back({to.label, to.peer.peer_address, MakeHello(to)});
}

void Founding::Seek(const Member& member, bool is_large) {
  // Calls with the same label take turns, and a small one may still wait for its timeout.
  SendHello({.label = member.card.name + (is_large ? " (large)" : ""),
             .peer = {member.card.name, member.card.peer_address}});
  effects_.hellos.back().request.is_large = is_large;
}

void Founding::Advance(Instant now) {
  now_ = now;
  if (now < NextWakeAt()) return;
  const std::vector<Addressee> addressees = Addressees();
  if (!topology_ && seen_) {
    hello_at_ = now + options_.ask_every;
    if (!addressees.empty()) SendHello(addressees[next_++ % addressees.size()]);
    return;
  }
  hello_at_ = now + (announcing_ ? options_.announce_every : options_.hello_every);
  for (const Addressee& to : addressees) {
    if (announcing_ || !informed_.contains(to.label)) SendHello(to);
  }
}

Instant Founding::NextWakeAt() const {
  if (storing_ || binding_in_flight_) return Instant::max();
  const bool calls = topology_ ? announcing_ || HandsOn() : seen_ || !known_.empty();
  return calls ? hello_at_ : Instant::max();
}

void Founding::OnHelloAnswer(const std::string& name, const HelloResponse& response) {
  heard_.insert(name);
  if (const auto old = RefuseTooOld(response.envelope, response.from)) {
    bound_.erase(name);
    return SetObstacle(name, old->message);
  }
  if (topology_) return OnAnswerToMember(name, response);
  // Use the topology even if the call was refused. This is how a founder whose disk was wiped
  // learns that its cluster already exists.
  if (!response.topology.empty()) {
    return ConsiderTopology(response.topology, name, response.refused);
  }
  if (storing_) return;
  // Forget the peer's earlier answer: if it was wiped since, its old UUID must not become a member.
  bound_.erase(name);
  // The peer is still founding, and cannot know yet that this node only wants to join. Their files
  // may differ, and this node checks its own when it gets a topology.
  const bool is_too_early =
      asks_ && response.refused && response.refused->metadata.contains("field");
  if (response.refused && !is_too_early) return SetObstacle(name, response.refused->message);
  if (!IsFounder()) return (void)obstacles_.erase(name);
  if (response.bound != binding_) {
    SetObstacle(
        name,
        fmt::format("{} is bound to cluster {} by founder {}, which is not this node; if "
                    "no node of that cluster holds data, empty its data directory",
                    name, response.bound.cluster_id.ToString(), response.bound.founder.ToString()));
    return;
  }
  obstacles_.erase(name);
  bound_[name] = response.from;
  FoundIfComplete();
}

void Founding::Bind(const Binding& binding) {
  binding_in_flight_ = binding;
  effects_.bind = binding;
}

void Founding::OnBound() {
  KVD_CHECK(binding_in_flight_.has_value(), "a binding must be under way");
  const Binding before = std::exchange(binding_, *binding_in_flight_);
  binding_in_flight_.reset();
  if (binding_.cluster_id.is_nil()) {
    Say(LogLevel::kInfo, fmt::format("gave up founding cluster {}", before.cluster_id.ToString()));
  } else if (binding_.founder.is_nil()) {
    Say(LogLevel::kInfo, fmt::format("bound to cluster {}", binding_.cluster_id.ToString()));
  } else {
    Say(LogLevel::kInfo, fmt::format("bound to cluster {} by founder {}",
                                     binding_.cluster_id.ToString(), binding_.founder.ToString()));
  }
  if (joining_) Store(*std::exchange(joining_, std::nullopt));
  // The cluster id that this node has accepted is now durable, so the Hellos that waited can be
  // answered. A Hello that proposes another cluster id is refused from now on.
  for (auto& [id, request] : std::exchange(waiting_for_bind_, {})) OnHello(id, request);
  FoundIfComplete();
}

void Founding::FoundIfComplete() {
  if (!IsFounder() || topology_ || storing_ || binding_.cluster_id.is_nil()) return;
  if (bound_.size() < options_.peers.size()) return;
  std::vector<NodeCard> cards = {MakeCard()};
  for (const auto& [name, card] : bound_) cards.push_back(card);
  Say(LogLevel::kInfo,
      fmt::format("founding cluster {}{}", options_.terms.name,
                  cards.size() == 1 ? "" : fmt::format(", all {} nodes answered", cards.size())));
  Topology founded = FoundTopology(binding_.cluster_id, options_.terms, std::move(cards));
  if (founded.first_index == 0) founded.first_index = options_.default_first_index;
  Store(std::move(founded));
}

void Founding::Store(Topology topology) {
  storing_ = std::move(topology);
  effects_.store = storing_;
}

void Founding::Supersede(const Topology& newer) {
  KVD_CHECK(topology_.has_value(), "a node holds a topology before a newer one");
  const Topology& newest = to_store_ ? *to_store_ : storing_ ? *storing_ : *topology_;
  if (newer.epoch <= newest.epoch) return;
  if (!storing_) return Store(newer);
  to_store_ = newer;
}

void Founding::OnStored() {
  KVD_CHECK(storing_.has_value(), "a topology must be on its way to the disk");
  const bool is_first = !topology_;
  topology_ = std::move(storing_);
  storing_.reset();
  if (auto next = std::exchange(to_store_, std::nullopt)) Store(*std::move(next));
  if (!is_first) return AnnounceIfMisplaced();
  seen_.reset();
  obstacles_.clear();
  hello_at_ = Instant::min();  // The founder distributes epoch 1 at once.
  const std::string& name = topology_->cluster_name;
  Say(LogLevel::kInfo,
      fmt::format("{}, epoch {}, {}, {}",
                  topology_->epoch == kFoundingEpoch
                      ? fmt::format("cluster {} is founded", name)
                      : fmt::format("{} is a member of cluster {}", options_.self.name, name),
                  topology_->epoch.value, Plural(topology_->members.size(), "node"),
                  Plural(topology_->partitions(), "partition")));
}

// Starts to send this node's NodeCard to its peers again if the topology has a different card for
// it. That can happen when a clone of this node has announced itself.
void Founding::AnnounceIfMisplaced() {
  const Member* self = topology_->Find(options_.self.uuid);
  if (self == nullptr || self->card == MakeCard()) return;
  if (topology_->members.size() < 2) return;
  if (!std::exchange(announcing_, true)) hello_at_ = Instant::min();
}

FoundingEffects Founding::TakeEffects() {
  return std::exchange(effects_, {});
}

std::string Founding::WaitingFor() const {
  if (topology_) return "";
  std::string obstacles = options_.unreached.empty() ? "" : "; " + options_.unreached;
  for (const auto& [peer, obstacle] : obstacles_) {
    if (obstacles.find(obstacle) == std::string::npos) obstacles += "; " + obstacle;
  }
  if (asks_) {
    std::vector<std::string> asked;
    for (const Peer& peer : known_) asked.push_back(peer.peer_address);
    if (asked.empty() && !seen_) {
      obstacles += "; nobody to ask: list its nodes in the cluster file, or start with --join";
    } else if (heard_.empty()) {
      obstacles += fmt::format("; no answer yet from {}", fmt::join(asked, ", "));
    }
    return fmt::format("waiting for cluster {} to take {} in{}", options_.terms.name,
                       options_.self.name, obstacles);
  }
  if (!IsFounder()) {
    return fmt::format("waiting for the topology of cluster {}{}", options_.terms.name, obstacles);
  }
  std::vector<std::string> missing;
  for (const Peer& peer : options_.peers) {
    if (!bound_.contains(peer.name)) missing.push_back(peer.name);
  }
  if (missing.empty()) return fmt::format("founding cluster {}", options_.terms.name);
  return fmt::format("waiting for {} to found cluster {}{}", fmt::join(missing, ", "),
                     options_.terms.name, obstacles);
}

void Founding::Say(LogLevel level, std::string message) {
  effects_.log.push_back({level, "topology", std::move(message), {}});
}

void Founding::SetObstacle(const std::string& peer, std::string obstacle) {
  std::string& known = obstacles_[peer];
  if (known == obstacle) return;  // Calls repeat, so log each problem only once.
  known = std::move(obstacle);
  effects_.log.push_back({LogLevel::kWarn, "topology", known, {{"peer", peer}}});
}

}  // namespace kvd::topology

#include "server/rpc/peer/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/clock.h"
#include "common/check.h"
#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

Refusal Mismatch(Reason reason, std::string_view what, const std::string& ours,
                 const std::string& theirs) {
  return {.reason = reason,
          .message = fmt::format("this node {} {}, the link is meant for {}", what, ours, theirs),
          .metadata = {{"expected", ours}, {"actual", theirs}}};
}

Refusal WasRemoved(const topology::Removed& removed) {
  return {.reason = Reason::kNodeRemoved,
          .message = fmt::format("{} was removed at epoch {}; it can join as new, with an empty "
                                 "data directory",
                                 removed.name, removed.at.value)};
}

}  // namespace

Links::Links(const Options& options, std::span<EventLoop* const> loops, runtime::Runtime& runtime,
             Logger& logger, PeerLink::OnForwards on_forwards)
    : options_(options),
      loops_(loops),
      runtime_(runtime),
      logger_(logger),
      on_forwards_(std::move(on_forwards)) {}

Links::~Links() {
  Stop();
}

// Calls Retire() without the lock, because Retire() posts events that may run on this thread. If a
// peer is replaced by one with the same id, the old one is reported as down first.
void Links::SetTargets(node::LinkSet links) {
  std::vector<std::shared_ptr<PeerLink>> gone;
  std::vector<Peer> ended;
  {
    runtime::EffectLock lock(&mu_);
    if (stopping_) return;
    cluster_id_ = links.cluster_id;
    removed_ = std::move(links.removed);
    gone = RetireLocked(links.targets);
    ended = TakeEndedLocked();
  }
  ended.clear();
  for (const auto& peer : gone) peer->Retire();
  runtime::EffectLock lock(&mu_);
  if (stopping_) return;
  for (node::LinkTarget& target : links.targets) AddLocked(std::move(target));
}

std::vector<std::shared_ptr<PeerLink>> Links::RetireLocked(
    const std::vector<node::LinkTarget>& targets) {
  std::vector<std::shared_ptr<PeerLink>> gone;
  for (auto at = peers_.begin(); at != peers_.end();) {
    Peer& peer = at->second;
    if (std::ranges::find(targets, peer.link->target()) != targets.end()) {
      ++at;
      continue;
    }
    gone.push_back(peer.link);
    retired_.push_back(std::move(peer));
    at = peers_.erase(at);
  }
  return gone;
}

// Removes and returns the retired peers that have ended. Destroy them without holding the lock.
std::vector<Links::Peer> Links::TakeEndedLocked() {
  const auto ended = std::partition(retired_.begin(), retired_.end(),
                                    [](const Peer& peer) { return !peer.connector->IsOver(); });
  std::vector<Peer> taken(std::make_move_iterator(ended), std::make_move_iterator(retired_.end()));
  retired_.erase(ended, retired_.end());
  return taken;
}

void Links::AddLocked(node::LinkTarget target) {
  const auto [at, fresh] = peers_.try_emplace(target.id);
  if (!fresh) return;
  Peer& peer = at->second;
  peer.link = std::make_shared<PeerLink>(std::move(target), runtime_, logger_, on_forwards_);
  EventLoop& loop = LeastUsedLoopLocked();
  if (peer.link->target().dial) peer.loop = &loop;
  peer.connector = std::make_unique<Connector>(options_, cluster_id_, peer.link, loop, logger_);
}

std::string_view Links::FailureOf(const Uuid& node) const {
  std::shared_ptr<PeerLink> link;
  {
    runtime::EffectLock lock(&mu_);
    for (const auto& [id, peer] : peers_) {
      if (peer.link->target().uuid == node) link = peer.link;
    }
  }
  return link != nullptr ? link->failure() : std::string_view();
}

EventLoop& Links::LeastUsedLoopLocked() const {
  std::map<const EventLoop*, int> links = {{reserved_, 1}};
  for (const auto& [id, peer] : peers_) ++links[peer.loop];
  return **std::ranges::min_element(loops_, {}, [&](const EventLoop* loop) { return links[loop]; });
}

EventLoop& Links::ReserveLoop(const PeerLink* accepted) {
  runtime::EffectLock lock(&mu_);
  const EventLoop* used = std::exchange(reserved_, nullptr);
  for (auto& [id, peer] : peers_) {
    if (peer.link.get() == accepted) peer.loop = used;
  }
  reserved_ = &LeastUsedLoopLocked();
  return *reserved_;
}

void Links::Drain(Duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  const auto is_sending = [this] {
    return std::ranges::any_of(OpenLinks(), [](const auto& link) { return link->IsSending(); });
  };
  while (is_sending() && std::chrono::steady_clock::now() < deadline) {
    absl::SleepFor(absl::Milliseconds(1));
  }
}

void Links::Stop() {
  KVD_CHECK(!EventLoop::IsAnyCurrent(), "the loops have to end the links");
  std::vector<Peer> all;
  {
    runtime::EffectLock lock(&mu_);
    stopping_ = true;
    all = std::exchange(retired_, {});
    for (auto& [id, peer] : peers_) all.push_back(std::move(peer));
    peers_.clear();
  }
  std::vector<std::shared_ptr<Link>> links;
  for (const Peer& peer : all) links.push_back(peer.link->Retire());
  all.clear();
  for (const auto& link : links) {
    if (link != nullptr) link->AwaitDone();
  }
}

std::variant<std::shared_ptr<PeerLink>, Refusal> Links::Recognise(
    const Introduction& introduction) const {
  if (!introduction.proof.IsOfSome()) return NotCertified("a node");
  runtime::EffectLock lock(&mu_);
  if (stopping_) return Refusal{.reason = Reason::kNodeDraining, .message = "the node is stopping"};
  if (cluster_id_.is_nil()) {
    return Refusal{.reason = Reason::kNodeJoining, .message = "the node has no topology yet"};
  }
  const auto removed = std::ranges::find_if(removed_, [&](const topology::Removed& each) {
    return each.uuid.ToString() == introduction.from;
  });
  if (const std::string ours = cluster_id_.ToString(); introduction.cluster_id != ours) {
    // A node that disaster recovery removed still has the cluster id from before the recovery.
    if (removed != removed_.end()) return WasRemoved(*removed);
    return Mismatch(Reason::kWrongCluster, "belongs to cluster", ours, introduction.cluster_id);
  }
  if (const std::string self = options_.self.ToString(); introduction.to != self) {
    return Mismatch(Reason::kWrongNode, "is", self, introduction.to);
  }
  for (const auto& [id, peer] : peers_) {
    const node::LinkTarget& target = peer.link->target();
    if (target.uuid.ToString() != introduction.from) continue;
    if (introduction.proof.IsOf(target.name)) return peer.link;
    return NotCertified("node " + target.name);
  }
  if (removed != removed_.end()) return WasRemoved(*removed);
  return Refusal{.reason = Reason::kWrongNode,
                 .message = fmt::format("{} is no member of cluster {} that is known here",
                                        introduction.from, introduction.cluster_id)};
}

void Links::Send(std::vector<std::pair<NodeId, node::Frame>> frames) {
  const LinkList links = LinksOf(frames);
  std::map<uint32_t, std::vector<uint64_t>> not_sent;  // Ids of unsent requests, by shard.
  for (size_t i = 0; i < frames.size(); ++i) {
    node::Frame& frame = frames[i].second;
    const std::vector<uint64_t> refused =
        links[i] != nullptr ? links[i]->Queue(std::move(frame)) : ForwardsOf(frame);
    for (const uint64_t id : refused) {
      not_sent[node::ShardOfNumber(id, runtime_.shards())].push_back(id);
    }
  }
  for (const auto& link : links) {
    if (link != nullptr) link->Flush();
  }
  for (auto& [shard, ids] : not_sent) {
    runtime_.Post(
        shard, [ids = std::move(ids)](node::Node& node, Instant now) { node.OnNotSent(ids, now); });
  }
}

std::vector<std::shared_ptr<Link>> Links::OpenLinks() const {
  std::vector<std::shared_ptr<PeerLink>> peers;
  {
    runtime::EffectLock lock(&mu_);
    for (const auto& [id, peer] : peers_) peers.push_back(peer.link);
  }
  std::vector<std::shared_ptr<Link>> links;
  for (const auto& peer : peers) {
    if (auto link = peer->link()) links.push_back(std::move(link));
  }
  return links;
}

// Returns the open link for each frame, or nullptr where there is none.
Links::LinkList Links::LinksOf(const std::vector<std::pair<NodeId, node::Frame>>& frames) const {
  absl::InlinedVector<std::shared_ptr<PeerLink>, 8> peers;
  {
    runtime::EffectLock lock(&mu_);
    for (const auto& [id, frame] : frames) {
      const auto it = peers_.find(id);
      peers.push_back(it != peers_.end() ? it->second.link : nullptr);
    }
  }
  LinkList links;
  for (const auto& peer : peers) links.push_back(peer != nullptr ? peer->link() : nullptr);
  return links;
}

}  // namespace kvd::rpc

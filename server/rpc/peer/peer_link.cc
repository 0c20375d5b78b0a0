#include "server/rpc/peer/peer_link.h"

#include <map>
#include <utility>

#include "server/runtime/effect_lock.h"

namespace kvd::rpc {
namespace {

// An empty frame is a sign of life, and each shard has a failure detector of its own.
std::map<uint32_t, node::Frame> PartsForShards(node::Frame&& frame, uint32_t shards) {
  if (!frame.empty()) return node::Split(std::move(frame), shards);
  std::map<uint32_t, node::Frame> parts;
  for (uint32_t shard = 0; shard < shards; ++shard) parts.emplace(shard, frame);
  return parts;
}

}  // namespace

PeerLink::PeerLink(node::LinkTarget target, runtime::Runtime& runtime, Logger& logger,
                   OnForwards on_forwards)
    : target_(std::move(target)),
      runtime_(runtime),
      logger_(logger),
      on_forwards_(std::move(on_forwards)),
      told_(runtime.shards()),
      oldest_accepted_(runtime.shards()) {}

std::shared_ptr<Link> PeerLink::link() const {
  runtime::EffectLock lock(&mu_);
  return link_;
}

uint64_t PeerLink::opened() const {
  runtime::EffectLock lock(&mu_);
  return opened_;
}

std::shared_ptr<Link> PeerLink::Retire() {
  std::shared_ptr<Link> last;
  {
    runtime::EffectLock lock(&mu_);
    retired_ = true;
    last = link_;
  }
  if (last != nullptr) last->Cancel();
  ReportLink();
  return last;
}

bool PeerLink::is_retired() const {
  runtime::EffectLock lock(&mu_);
  return retired_;
}

void PeerLink::SetFailure(std::string_view failure) {
  runtime::EffectLock lock(&mu_);
  if (link_ == nullptr) failure_ = failure;
}

std::string_view PeerLink::failure() const {
  runtime::EffectLock lock(&mu_);
  return failure_;
}

bool PeerLink::IsSettled() const {
  runtime::EffectLock lock(&mu_);
  return retired_ || link_ != nullptr;
}

bool PeerLink::AwaitDown() const {
  runtime::EffectLock lock(&mu_);
  while (link_ != nullptr) changed_.Wait(&mu_);
  return !retired_;
}

void PeerLink::AwaitEndOf(const Link& link) const {
  runtime::EffectLock lock(&mu_);
  while (!retired_ && link_.get() == &link) changed_.Wait(&mu_);
}

void PeerLink::OnOpen(const std::shared_ptr<Link>& link) {
  std::shared_ptr<Link> useless = link;
  {
    runtime::EffectLock lock(&mu_);
    if (!retired_ && link->serial() > latest_serial_) {
      // A peer that reconnects has lost the old link, even if this node has not noticed.
      useless = std::exchange(link_, link);
      latest_serial_ = link->serial();
      ++opened_;
      failure_ = {};
    }
  }
  if (useless != nullptr) useless->Cancel();
  ReportLink();
}

void PeerLink::OnClosed(const std::shared_ptr<Link>& link) {
  {
    runtime::EffectLock lock(&mu_);
    if (link_ != link) return;  // A newer link has replaced this one.
    link_ = nullptr;
  }
  ReportLink();
}

void PeerLink::ReportLink() {
  changed_.SignalAll();
  runtime_.PostToAll(
      [self = shared_from_this()](node::Node& node, Instant now) { self->TellOfLink(node, now); });
}

void PeerLink::TellOfLink(node::Node& node, Instant now) {
  uint64_t was = 0;
  uint64_t is = 0;
  {
    runtime::EffectLock lock(&mu_);
    is = link_ != nullptr && !retired_ ? opened_ : 0;
    was = std::exchange(told_[node.shard().index], is);
    oldest_accepted_[node.shard().index] = retired_ ? opened_ + 1 : opened_;
  }
  if (was == is) return;
  if (was != 0) node.OnLinkDown(target_.id, now);
  if (is != 0) node.OnLinkUp(target_.id, now);
}

void PeerLink::ReportRefused() {
  runtime_.PostToAll([self = shared_from_this()](node::Node& node, Instant now) {
    if (!self->is_retired()) node.OnRefused(self->target_.id, now);
  });
}

void PeerLink::OnFrame(const std::shared_ptr<Link>& link, std::optional<node::Frame>&& frame,
                       ReadToken token) {
  uint64_t link_number = 0;
  {
    runtime::EffectLock lock(&mu_);
    if (retired_ || link_ != link) return;
    link_number = opened_;
  }
  if (frame) return PostFrame(link_number, *std::move(frame), std::move(token));
  // The frame is malformed. Cancel the link, so that the requests in it fail at once on both nodes.
  logger_.Write({LogLevel::kWarn,
                 "rpc",
                 "malformed peer frame, link broken off: is the peer of the same release?",
                 {{"peer", target_.name}}});
  link->Cancel();
}

// The frame counts as handled once every shard has handled its part.
void PeerLink::PostFrame(uint64_t link_number, node::Frame&& frame, ReadToken token) {
  if (!frame.forwards.empty() && on_forwards_) on_forwards_(frame.forwards);
  const NodeId peer = target_.id;
  if (runtime_.shards() == 1) {
    return runtime_.PostToFirst(
        [peer, frame = std::move(frame), token = std::move(token)](
            node::Node& node, Instant now) mutable { node.OnFrame(peer, std::move(frame), now); });
  }
  struct Received {
    ReadToken token;  // Keeps the link alive, and so its listener.
    std::map<uint32_t, node::Frame> parts;
  };
  const auto received = std::make_shared<Received>(
      Received{std::move(token), PartsForShards(std::move(frame), runtime_.shards())});
  for (auto& entry : received->parts) {
    runtime_.Post(entry.first,
                  [this, link_number, received, &entry](node::Node& node, Instant now) {
                    if (link_number < oldest_accepted_[entry.first]) return;
                    node.OnFrame(target_.id, std::move(entry.second), now);
                  });
  }
}

}  // namespace kvd::rpc

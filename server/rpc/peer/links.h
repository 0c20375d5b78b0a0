// The links of this node with the other members: one PeerLink and one Connector for each. Members
// may join, leave and move at any time. A removed node is disconnected and never accepted again. A
// non-member that connects is told why it is refused.
//
// Threading: thread-safe. Shards call SetTargets() and Send(), event loops call Recognise().
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/inlined_vector.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/refusal.h"
#include "server/node/core/effects.h"
#include "server/rpc/peer/connector.h"
#include "server/rpc/peer/link.h"
#include "server/rpc/peer/peer_link.h"
#include "server/rpc/transport/event_loop.h"
#include "server/runtime/runtime.h"

namespace kvd::rpc {

class Links {
 public:
  using Options = Connector::Options;

  // Spreads the links over `loops`. Everything referred to must outlive this object.
  Links(const Options& options, std::span<EventLoop* const> loops, runtime::Runtime& runtime,
        Logger& logger, PeerLink::OnForwards on_forwards = {});
  ~Links();

  // Updates the members without blocking. A peer with an unchanged target keeps its link. A peer
  // that was removed, or has another UUID or address, is disconnected: the node is told that the
  // link is down, and gets no further events from that link. No-op after Stop().
  void SetTargets(node::LinkSet links) ABSL_LOCKS_EXCLUDED(mu_);

  // Sends frames, batched per peer. Forwarded requests that cannot be queued go to OnNotSent().
  void Send(std::vector<std::pair<NodeId, node::Frame>> frames) ABSL_LOCKS_EXCLUDED(mu_);

  // Returns the PeerLink of the member that `introduction` identifies, or a refusal: WRONG_CLUSTER
  // or WRONG_NODE with the expected and actual value, NODE_REMOVED, PERMISSION_DENIED, or the
  // transient NODE_JOINING and NODE_DRAINING.
  [[nodiscard]] std::variant<std::shared_ptr<PeerLink>, Refusal> Recognise(
      const Introduction& introduction) const ABSL_LOCKS_EXCLUDED(mu_);

  // PeerLink::failure() of the member `node`; empty if there is no such member.
  [[nodiscard]] std::string_view FailureOf(const Uuid& node) const ABSL_LOCKS_EXCLUDED(mu_);

  // Returns the loop for the next incoming link. The one returned before has gone to a link of
  // `accepted`; nullptr if it has gone to none.
  [[nodiscard]] EventLoop& ReserveLoop(const PeerLink* accepted) ABSL_LOCKS_EXCLUDED(mu_);

  // Waits until what is queued for peers was sent, or `timeout` passed.
  void Drain(Duration timeout) ABSL_LOCKS_EXCLUDED(mu_);

  // Closes all links, and stops connecting and accepting. REQUIRES: not called on an event loop's
  // thread, because Stop() waits for the loops to finish the links.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Peer {
    std::shared_ptr<PeerLink> link;
    std::unique_ptr<Connector> connector;
    const EventLoop* loop = nullptr;  // That of its latest link.
  };
  using LinkList = absl::InlinedVector<std::shared_ptr<Link>, 8>;

  [[nodiscard]] std::vector<std::shared_ptr<PeerLink>> RetireLocked(
      const std::vector<node::LinkTarget>& targets) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::vector<Peer> TakeEndedLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] EventLoop& LeastUsedLoopLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AddLocked(node::LinkTarget target) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::vector<std::shared_ptr<Link>> OpenLinks() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] LinkList LinksOf(const std::vector<std::pair<NodeId, node::Frame>>& frames) const
      ABSL_LOCKS_EXCLUDED(mu_);

  const Options options_;
  const std::span<EventLoop* const> loops_;
  runtime::Runtime& runtime_;
  Logger& logger_;
  const PeerLink::OnForwards on_forwards_;
  mutable absl::Mutex mu_;
  Uuid cluster_id_ ABSL_GUARDED_BY(mu_);
  std::vector<topology::Removed> removed_ ABSL_GUARDED_BY(mu_);
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mu_);
  std::vector<Peer> retired_ ABSL_GUARDED_BY(mu_);  // Former peers whose links may not have ended.
  EventLoop* reserved_ ABSL_GUARDED_BY(mu_) = nullptr;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::rpc

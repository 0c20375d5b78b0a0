// The link between this node and one other member. Tracks the current stream and reports its events
// to the node: link up, link down, received frames, and refused connections.
//
// Links open and end on different threads, and a peer may open a new link before the old one has
// ended here. The latest link counts. When a shard handles an event, it compares the current link
// with the last one reported to it, so the order of events does not matter. The old link may be on
// another loop, and post a frame late. A shard that knows of a newer link drops that frame.
//
// Threading: thread-safe. Never calls anything with its lock held. Methods that post to the node
// may run it on the calling thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/log.h"
#include "server/node/core/effects.h"
#include "server/rpc/peer/link.h"
#include "server/runtime/runtime.h"

namespace kvd::rpc {

class PeerLink final : public LinkListener, public std::enable_shared_from_this<PeerLink> {
 public:
  // Told of the operations that the peer forwards. May be empty.
  using OnForwards = std::function<void(const std::vector<node::Forward>&)>;

  PeerLink(node::LinkTarget target, runtime::Runtime& runtime, Logger& logger,
           OnForwards on_forwards = {});

  [[nodiscard]] const node::LinkTarget& target() const { return target_; }

  [[nodiscard]] std::shared_ptr<Link> link() const ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] uint64_t opened() const ABSL_LOCKS_EXCLUDED(mu_);

  // Call when the peer was removed or no longer matches target(). Cancels its link and accepts no
  // other. The node is told that the link is down, and gets no further events. Returns the link if
  // it has not ended yet. Idempotent.
  std::shared_ptr<Link> Retire() ABSL_LOCKS_EXCLUDED(mu_);

  // Tells the node that the peer's host refuses connections. No-op once retired.
  void ReportRefused() ABSL_LOCKS_EXCLUDED(mu_);

  // Why the latest attempt to connect failed, as a constant of common/link_failure.h. It is empty
  // from the opening of a link until the next failure.
  void SetFailure(std::string_view failure) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::string_view failure() const ABSL_LOCKS_EXCLUDED(mu_);

  // True if there is no need to connect, because a link is open or Retire() was called.
  [[nodiscard]] bool IsSettled() const ABSL_LOCKS_EXCLUDED(mu_);

  // Waits until no link is open. Returns false if Retire() was called.
  [[nodiscard]] bool AwaitDown() const ABSL_LOCKS_EXCLUDED(mu_);

  // Waits until `link` is not the peer's link, or the peer is retired.
  void AwaitEndOf(const Link& link) const ABSL_LOCKS_EXCLUDED(mu_);

  void OnOpen(const std::shared_ptr<Link>& link) override ABSL_LOCKS_EXCLUDED(mu_);
  void OnFrame(const std::shared_ptr<Link>& link, std::optional<node::Frame>&& frame,
               ReadToken token) override ABSL_LOCKS_EXCLUDED(mu_);
  void OnClosed(const std::shared_ptr<Link>& link) override ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] storage::LogReach LogNow() const override { return runtime_.LogNow(); }
  [[nodiscard]] bool HasSeveralShards() const override { return runtime_.shards() > 1; }

 private:
  [[nodiscard]] bool is_retired() const ABSL_LOCKS_EXCLUDED(mu_);
  void ReportLink();
  void TellOfLink(node::Node& node, Instant now) ABSL_LOCKS_EXCLUDED(mu_);
  void PostFrame(uint64_t link_number, node::Frame&& frame, ReadToken token);

  const node::LinkTarget target_;
  runtime::Runtime& runtime_;
  Logger& logger_;
  const OnForwards on_forwards_;
  mutable absl::Mutex mu_;
  // The connector waits for as long as a link is up. With a Condition, that would slow each unlock.
  mutable absl::CondVar changed_;
  bool retired_ ABSL_GUARDED_BY(mu_) = false;
  std::shared_ptr<Link> link_ ABSL_GUARDED_BY(mu_);
  std::string_view failure_ ABSL_GUARDED_BY(mu_);
  uint64_t opened_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t latest_serial_ ABSL_GUARDED_BY(mu_) = 0;  // Of the links that have opened.
  // For each shard, the value of `opened_` when the shard was last told that a link is up; 0 if the
  // shard believes that the link is down.
  std::vector<uint64_t> told_ ABSL_GUARDED_BY(mu_);
  // For each shard, and used only by it: it drops the frames of links that were opened before this.
  std::vector<uint64_t> oldest_accepted_;
};

}  // namespace kvd::rpc

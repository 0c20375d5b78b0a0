#include "server/runtime/collect_view.h"

#include <utility>

namespace kvd::runtime {
namespace {

using Done = absl::AnyInvocable<void(std::optional<CollectedView>)>;

// An event that collects the view of one shard and then posts itself to the next. If it is
// destroyed before it has visited all shards, it calls `done` with nullopt.
class Visit {
 public:
  Visit(Runtime& runtime, bool with_ring, Done done)
      : runtime_(&runtime), with_ring_(with_ring), done_(std::move(done)) {}
  Visit(Visit&& other) noexcept
      : runtime_(other.runtime_),
        with_ring_(other.with_ring_),
        done_(std::exchange(other.done_, nullptr)),
        seen_(std::move(other.seen_)) {}
  Visit& operator=(Visit&&) = delete;
  ~Visit() {
    if (done_ != nullptr) done_(std::nullopt);
  }

  void operator()(node::Node& node, Instant now) {
    LookAt(node, now);
    const uint32_t next = node.shard().index + 1;
    if (next < runtime_->shards()) {
      runtime_->TryPost(next, std::move(*this));
    } else {
      std::exchange(done_, nullptr)(std::move(seen_));
    }
  }

 private:
  void LookAt(const node::Node& node, Instant now) {
    if (node.shard().is_first()) {
      if (with_ring_) seen_.ring = node.ViewRing(now);
      seen_.cluster = seen_.ring ? seen_.ring->cluster : node.ViewCluster(now);
      return;
    }
    Merge(seen_.cluster, node.ViewCluster(now));
    const auto other = seen_.ring ? node.ViewRing(now) : std::nullopt;
    if (other) Merge(*seen_.ring, *other, node.shard());
  }

  Runtime* runtime_;
  bool with_ring_;
  Done done_;
  CollectedView seen_;
};

}  // namespace

void CollectView(Runtime& runtime, bool with_ring, Done done) {
  runtime.TryPost(node::kFirstShard, Visit(runtime, with_ring, std::move(done)));
}

}  // namespace kvd::runtime

#include "server/daemon/setup/thread_counts.h"

#include <algorithm>

#include "server/node/core/shard.h"

namespace kvd::daemon {
namespace {

// On so few CPUs, handing work to another thread costs more than it gains.
constexpr uint32_t kFewCpus = 4;

// Each shard has its own heartbeats, and more threads make smaller batches.
constexpr uint32_t kMaxOfAKind = 8;

// One for each peer of a partition with three replicas. A single one limits forwarded writes.
constexpr uint32_t kMinLinkLoops = 2;

}  // namespace

ThreadCounts CountThreads(uint32_t cpus, uint32_t requested_shards) {
  const auto per_16_cpus = [cpus](uint32_t threads) {
    return cpus <= kFewCpus ? 1 : std::clamp((cpus * threads + 8) / 16, 1U, kMaxOfAKind);
  };
  const uint32_t shards =
      requested_shards == 0 ? per_16_cpus(6) : std::min(requested_shards, node::kMaxShards);
  if (shards == 1 || cpus <= kFewCpus) return {.shards = shards};
  return {.shards = shards,
          .client_loops = per_16_cpus(5),
          .link_loops = std::max(per_16_cpus(2), kMinLinkLoops),
          .resp_threads = per_16_cpus(4)};
}

}  // namespace kvd::daemon

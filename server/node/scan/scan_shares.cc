#include "server/node/scan/scan_shares.h"

#include <algorithm>
#include <cstddef>

namespace kvd::node {

ScanQuery ShareOfQuery(ScanQuery query, uint64_t some, uint64_t all) {
  constexpr uint64_t kLeast = 16;  // Keys with a common tag are not spread by chance.
  const uint64_t mean = query.limit * some / all + 1;
  uint64_t margin = 0;
  while (margin * margin * all < 9 * mean * (all - some)) ++margin;  // The share is binomial.
  query.limit = std::min(query.limit, static_cast<uint32_t>(std::max(mean + margin, kLeast)));
  query.max_bytes =
      std::min(query.max_bytes, static_cast<uint32_t>(2 * some * query.max_bytes / all));
  // Fetch keys even if only a count is wanted. The partial results may end at different keys, and
  // merging must drop all keys beyond the earliest end.
  if (query.want == ScanWant::kCount) query.want = ScanWant::kKeys;
  return query;
}

std::optional<ScanReaders> ChooseReaders(const Context& context, std::span<const NodeId> peers,
                                         std::vector<Commit> commits) {
  ScanReaders readers;
  while (!commits.empty()) {
    std::map<NodeId, size_t> held;
    for (const Commit& commit : commits) {
      for (const auto& replica : context.DesiredReplicas(commit.partition)) ++held[replica.node];
    }
    const auto best = std::ranges::max_element(peers, {}, [&](NodeId peer) { return held[peer]; });
    if (best == peers.end() || held[*best] == 0) return std::nullopt;
    const auto taken =
        std::stable_partition(commits.begin(), commits.end(), [&](const Commit& commit) {
          const auto& replicas = context.DesiredReplicas(commit.partition);
          return std::ranges::count(replicas, *best, &raft::ReplicaDescriptor::node) == 0;
        });
    readers[*best].assign(taken, commits.end());
    commits.erase(taken, commits.end());
  }
  return readers;
}

}  // namespace kvd::node

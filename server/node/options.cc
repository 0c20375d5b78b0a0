#include "server/node/options.h"

#include <utility>

#include "common/check.h"

namespace kvd::node {

std::vector<NodeOptions> Divide(NodeOptions options, uint32_t count) {
  KVD_CHECK_OP(>, count, 0U);
  auto recovered = std::exchange(options.recovered, {});
  const auto tombstones = std::exchange(options.tombstones, {});
  std::vector<NodeOptions> divided(count, options);
  for (uint32_t index = 0; index < count; ++index) divided[index].shard = {index, count};
  for (RecoveredReplica& one : recovered) {
    divided[ShardOf(one.partition, count)].recovered.push_back(std::move(one));
  }
  for (const auto& [partition, removed] : tombstones) {
    divided[ShardOf(partition, count)].tombstones.emplace(partition, removed);
  }
  return divided;
}

}  // namespace kvd::node

#include "server/resp/tasks/backend.h"

namespace kvd::resp {

ClusterFacts FactsOf(const topology::Topology& topology, std::optional<bool> large_collections) {
  return {.partitions = topology.partitions(),
          .replicas = topology.AssuredReplication(),
          .has_key_tags = topology.key_tags,
          .was_founded_with_databases = topology.WasFoundedWith(Feature::kDatabases),
          .allows_parts = node::AllowsParts(topology, large_collections),
          .allows_notes_with_ranges = topology.Permits(Feature::kAtomicPages)};
}

}  // namespace kvd::resp

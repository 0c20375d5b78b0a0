#include "server/resp/tasks/backend.h"

namespace kvd::resp {

ClusterFacts FactsOf(const topology::Topology& topology, std::optional<bool> large_collections) {
  return {.partitions = topology.partitions(),
          .replicas = topology.AssuredReplication(),
          .has_key_tags = topology.key_tags,
          .has_reservations = topology.Permits(Feature::kReservations),
          .has_collections = topology.Permits(Feature::kCollections),
          .was_founded_with_databases = topology.WasFoundedWith(Feature::kDatabases),
          .allows_parts = node::AllowsParts(topology, large_collections),
          .has_staging = topology.Permits(Feature::kStaging),
          .shares_scripts = topology.Permits(Feature::kSharedScripts),
          .has_consumer_groups = topology.Permits(Feature::kConsumerGroups),
          .was_founded_with_shared_master = topology.WasFoundedWith(Feature::kSharedMaster),
          .counts_replicas = topology.Permits(Feature::kReplicaCounts),
          .has_large_values = topology.Permits(Feature::kLargeValues)};
}

}  // namespace kvd::resp

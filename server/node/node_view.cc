// The methods by which Node reports its view of itself and of the cluster.

#include "server/node/node.h"

#include <algorithm>
#include <utility>

#include "server/node/node_parts.h"
#include "server/node/requests/request_base.h"

namespace kvd::node {
namespace {

// Before founding, the only known nodes are those in the cluster file.
std::vector<NodeView> ListedNodes(const topology::Founding::Options& options,
                                  const topology::Founding& founding) {
  std::vector<NodeView> nodes = {{.card = options.self}};
  for (const auto& peer : options.peers) {
    nodes.push_back({
        .card = {.name = peer.name,
                 .uuid = {},
                 .address = peer.address,
                 .peer_address = peer.peer_address,
                 .zone = {}},
        .state = founding.HasHeard(peer.name) ? NodeState::kJoining : NodeState::kDown,
    });
  }
  std::ranges::sort(nodes, {}, [](const NodeView& node) { return node.card.name; });
  return nodes;
}

uint32_t PositionOf(const topology::Topology& topology, NodeId id) {
  return static_cast<uint32_t>(topology.Find(id) - topology.members.data());
}

void NoteReplicaCounts(const topology::Topology& topology, std::vector<NodeView>& nodes) {
  for (uint32_t p = 0; p < topology.partitions(); ++p) {
    for (const raft::ReplicaDescriptor& replica : topology.ring[p]) {
      nodes[PositionOf(topology, replica.node)].replicas += 1;
    }
  }
}

void CountOwners(const NodeParts& parts, Instant now, ClusterView& view) {
  const topology::Topology& topology = *parts.context.topology;
  for (PartitionId partition{0}; partition.value < topology.partitions(); ++partition.value) {
    if (!parts.context.shard.Holds(partition)) continue;
    const RoutingTable::Ownership owner = parts.routes.OwnershipOf(partition);
    view.nodes[PositionOf(topology, owner.node)].owned += 1;
    if (!owner.is_leaderless) continue;
    if (parts.replicas->Get(partition) == nullptr) {
      ++view.leaderless_elsewhere;
    } else if (parts.routes.IsUnserved(partition, now)) {
      ++view.leaderless;
    }
  }
}

void CountReplicasHere(const Context& context, const Replicas& replicas, ClusterView& view) {
  const auto count = [&](PartitionId partition) {
    if (!context.shard.Holds(partition)) return false;
    const auto& desired = context.DesiredReplicas(partition);
    const bool is_desired =
        std::ranges::find(desired, context.self, &raft::ReplicaDescriptor::node) != desired.end();
    const LocalReplica* replica = replicas.Get(partition);
    if (is_desired && (replica == nullptr || !replica->Votes())) ++view.missing;
    return replica != nullptr;
  };
  (void)count(topology::kSystemPartition);
  for (uint32_t p = 0; p < context.topology->partitions(); ++p) {
    if (count(PartitionId{p})) ++view.replicas;
  }
}

std::chrono::milliseconds MaintenanceLeft(const topology::Member& member, const Clocks& clocks) {
  const UnixMillis until = member.maintenance_until;
  if (until == 0) return {};
  return std::chrono::milliseconds(until - std::min(until, clocks.Median().value_or(until)));
}

}  // namespace

ClusterView NodeParts::ViewCluster(Instant now) const {
  const topology::Topology* topology = context.topology;
  ClusterView view{.cluster = options.founding.terms.name,
                   .cluster_id = founding.binding().cluster_id,
                   .partitions = options.founding.terms.partitions,
                   .desired_replication = options.founding.terms.replication,
                   .self = context.card,
                   .nodes = {},
                   .waiting_for = founding.WaitingFor()};
  if (topology == nullptr) {
    view.nodes = ListedNodes(options.founding, founding);
    view.awaits_admission = founding.AwaitsAdmission();
    return view;
  }
  view.cluster_id = topology->cluster_id;
  view.epoch = topology->epoch;
  view.feature_level = topology->feature_level;
  view.replication = topology->replication;
  view.desired_replication = topology->desired_replication;
  view.halted = system_client.halted();
  view.settling = leadership.IsSettling(now) || membership.IsRemovalSpreading();
  view.first_index = topology->first_index;
  view.standbys = topology->standbys.entries;
  view.standby_revision = topology->standbys.revision;
  view.preference = topology->preference;
  view.clock = clocks.Of(context.self).value_or(0);
  view.max_key_bytes = admission.limits().max_key_bytes;
  view.max_value_bytes = admission.limits().max_value_bytes;
  view.allows_parts = AllowsParts(*context.topology, admission.limits().large_collections);
  for (const topology::Member& member : topology->members) {
    NodeView node{.card = member.card};
    if (member.id == context.self) {
      node.state = leadership.is_draining() ? NodeState::kDraining : NodeState::kUp;
      node.load = heartbeats.LoadAt(now);
      node.load->lag = peers->OwnLag();
      view.joining = member.state == topology::MemberState::kJoining;
    } else {
      peers->Describe(member.id, now, node);
    }
    node.clock_ahead = clocks.LeadOf(member.id);
    node.maintenance_left = MaintenanceLeft(member, clocks);
    view.nodes.push_back(std::move(node));
  }
  NumberVariants(view.nodes);
  NoteReplicaCounts(*topology, view.nodes);
  CountReplicasHere(context, *replicas, view);
  CountOwners(*this, now, view);
  view.weakened = heartbeats.FindWeakened();
  view.cut_links = cut_links.Find();
  view.base = IssueBase(context, clocks);
  return view;
}

ClusterView Node::ViewCluster(Instant now) const {
  return parts_->ViewCluster(now);
}

Counts Node::CountsAt(Instant now) const {
  const NodeParts& parts = *parts_;
  Counts counts = parts.requests.counts();
  counts.duplicates = parts.writes.duplicates();
  if (!parts.peers) return counts;
  counts.groups = parts.replicas->counts();
  counts.led = parts.replicas->CountLed();
  counts.late = parts.peers->Late(now);
  parts.retention.AddTo(counts);
  parts.log_sender.AddTo(counts);
  parts.snapshots.AddTo(counts);
  parts.expiry.AddTo(counts);
  parts.scans.AddTo(counts);
  parts.atomic_pages.AddTo(counts);
  parts.cuts.AddTo(counts);
  parts.watches.AddTo(counts);
  parts.transactions.AddTo(counts);
  parts.reads.AddTo(counts);
  return counts;
}

std::optional<RingView> Node::ViewRing(Instant now) const {
  const NodeParts& parts = *parts_;
  const topology::Topology* topology = parts.context.topology;
  if (topology == nullptr) return std::nullopt;
  RingView view{.cluster = ViewCluster(now), .partitions = {}, .key_tags = topology->key_tags};
  for (uint32_t p = 0; p < topology->partitions(); ++p) {
    PartitionView partition;
    for (const NodeId node : topology->OwnerOrder(PartitionId{p})) {
      partition.replicas.push_back(PositionOf(*topology, node));
    }
    const RoutingTable::Ownership owner =
        parts.context.shard.Holds(PartitionId{p})
            ? parts.routes.OwnershipOf(PartitionId{p})
            : RoutingTable::Ownership{.node = topology->ring[p].front().node};
    partition.owner =
        owner.is_leaderless ? partition.replicas.front() : PositionOf(*topology, owner.node);
    partition.term = owner.term;
    partition.leaderless = owner.is_leaderless;
    partition.base = parts.requests.AppliedOf(PartitionId{p});
    view.partitions.push_back(std::move(partition));
  }
  return view;
}

}  // namespace kvd::node

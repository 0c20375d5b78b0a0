// The cluster status as this node currently sees it. Every shard of a node sees the same members,
// but only its own partitions and keys. Merging the views of all shards into that of shard 0 gives
// the complete view.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/standby.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/topology/topology.h"

namespace kvd::node {

enum class NodeState : uint8_t { kUp, kSuspect, kDown, kJoining, kDraining };
inline constexpr size_t kNodeStates = static_cast<size_t>(NodeState::kDraining) + 1;

// The name used in metrics and in the log, such as "up".
[[nodiscard]] std::string_view NameOf(NodeState state);

struct NodeView {
  topology::NodeCard card;
  NodeState state = NodeState::kJoining;
  Duration silent{};               // How long the node has been silent, if it is not up.
  std::string silent_reason = {};  // Why it is not up, e.g. "connection refused"; else empty.
  uint32_t owned = 0;
  uint32_t replicas = 0;
  std::optional<Load> load = {};
  Duration average_gap{};   // The average time between the node's frames; 0 for this node.
  uint64_t suspicions = 0;  // How often the local node has suspected this member since starting.
  // How far this member's clock is ahead of the local node's; nullopt: unknown.
  std::optional<std::chrono::milliseconds> clock_ahead = {};
  // Nodes of one view have the same number if their digests in Configured are equal. 0: unknown.
  uint32_t rules_variant = 0;
  uint32_t users_variant = 0;
  std::chrono::milliseconds maintenance_left{};  // 0: the node is not in maintenance.
  std::optional<Duration> large_ago = {};        // When the node last answered a large Hello.
};

// The sorted names of two nodes that are up but cannot reach each other. See CutLinks.
using CutLink = std::pair<std::string, std::string>;

struct ClusterView {
  std::string cluster;
  Uuid cluster_id;
  Epoch epoch{};
  uint32_t feature_level = kFeatureLevel;  // The cluster's level, or this node's until founded.
  uint32_t partitions = 0;
  uint32_t replication = 0;          // Replicas per key in the current ring.
  uint32_t desired_replication = 0;  // Replicas per key once there are enough nodes.
  topology::NodeCard self;
  std::vector<NodeView> nodes;  // Sorted by id, or by name before founding.
  uint32_t leaderless = 0;  // Partitions with a local replica and no owner, except in a handover.
  std::string waiting_for;  // What the node awaits to found or join a cluster; empty once it has.
  std::string halted = {};  // Why the removal of a node is halted; empty if none is.
  bool settling = false;    // Owners still move after founding, or a removal still spreads.
  bool awaits_admission = false;  // This node is no member, and has found that its cluster exists.
  uint32_t leaderless_elsewhere = 0;  // Like `leaderless`, of partitions without a local replica.

  bool joining = false;   // This node is a member, but not all of its replicas exist yet.
  uint32_t replicas = 0;  // Local replicas, not counting the system group.

  // Replicas that the topology assigns to this node, including the system group's, and that are not
  // voters yet.
  uint32_t missing = 0;

  // The under-replicated groups of the whole cluster, as far as peers have reported them.
  Weakened weakened = {};
  std::vector<CutLink> cut_links = {};  // Node pairs that cannot reach each other; sorted.
  // The recent time that clients put in request ids, encoded as in request_base.h; 0: none yet.
  uint64_t base = 0;

  // The next four fields are reported for restoring backups, and are 0 until the cluster is
  // founded. `first_index` is the index after which the logs start, and `clock` is this node's.
  Index first_index = 0;
  UnixMillis clock = 0;
  uint64_t max_key_bytes = 0;
  uint64_t max_value_bytes = 0;
  bool allows_parts = false;

  std::vector<Standby> standbys = {};
  uint32_t standby_revision = 0;
  OwnerPreference preference = {};
};

struct PartitionView {
  std::vector<uint32_t> replicas;  // The replicas' nodes, as indexes into ClusterView::nodes.
  // The owner, as an index into ClusterView::nodes. If it is not known, the likeliest one.
  uint32_t owner = 0;
  Term term = 0;  // The owner's Raft term; 0: the owner is not known here.
  Index base = 0;
  bool leaderless = false;  // The partition has no owner. `owner` is the preferred one.
};

struct RingView {
  ClusterView cluster;
  std::vector<PartitionView> partitions;  // For other shards' partitions only `replicas` is valid.
  bool key_tags = false;
};

// Sets `rules_variant` and `users_variant` of the nodes that are up and have reported a digest.
void NumberVariants(std::vector<NodeView>& nodes);

// Whether `node`, one of `nodes`, has other rules or users than most. In a tie, all nodes differ.
[[nodiscard]] bool HasOtherAccess(const NodeView& node, const std::vector<NodeView>& nodes);

// Merges the view of another shard of this node into the view of shard 0. If the two briefly have
// different topologies, only the totals over the other shard's replicas are added.
void Merge(ClusterView& first, const ClusterView& other);
void Merge(RingView& first, const RingView& other, const Shard& of);

}  // namespace kvd::node

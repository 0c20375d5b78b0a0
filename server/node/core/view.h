// What a node shows of the cluster to those who ask: a snapshot, as this node sees it now. Of a
// node that is divided into shards, each shows the cluster as the first one does, but of partitions
// and keys only its own; and the first shows all of it when theirs are merged into its view.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/topology/topology.h"

namespace kvd::node {

enum class NodeState : uint8_t { kUp, kSuspect, kDown, kJoining, kDraining };
inline constexpr size_t kNodeStates = static_cast<size_t>(NodeState::kDraining) + 1;

// "up", as in metrics and in the log.
[[nodiscard]] std::string_view NameOf(NodeState state);

struct NodeView {
  topology::NodeCard card;
  NodeState state = NodeState::kJoining;
  Duration silent{};               // Since when it is not up.
  std::string silent_reason = {};  // "connection refused", "silent"; empty when up.
  uint32_t owned = 0;
  uint32_t replicas = 0;
  std::optional<Load> load = {};
  Duration average_gap{};   // Between what was heard of it; of this node itself 0.
  uint64_t suspicions = 0;  // How often it was suspected here since this node started.

  std::optional<std::chrono::milliseconds> clock_ahead = {};  // See Clocks::LeadOf().
};

// Two nodes that are up and cannot reach each other, by their names in order. See CutLinks.
using CutLink = std::pair<std::string, std::string>;

struct ClusterView {
  std::string cluster;
  Uuid cluster_id;
  Epoch epoch{};
  uint32_t feature_level = kFeatureLevel;  // The cluster's; before founding this node's.
  uint32_t partitions = 0;
  uint32_t replication = 0;          // Replicas of each key that the ring has, and
  uint32_t desired_replication = 0;  // that the cluster file asks for.
  topology::NodeCard self;
  std::vector<NodeView> nodes;  // In order of id once founded, of name before.
  uint32_t leaderless = 0;  // Partitions with a replica here and no owner, except in a handover.
  std::string waiting_for;  // Empty when founded.
  std::string halted = {};  // Why the system group does not do what is due; empty: it does.
  bool settling = false;    // Just founded: partitions still move to their preferred owners.

  bool joining = false;   // A member whose replicas have not all been made yet.
  uint32_t replicas = 0;  // Of partitions that are here.

  // Replicas that this node should have, by the ring and as a voter of the system group, and that
  // do not vote yet.
  uint32_t missing = 0;

  // Of the whole cluster, as far as this node was told.
  Weakened weakened = {};
  std::vector<CutLink> cut_links = {};  // In order.

  uint64_t base = 0;  // For request ids, see request_base.h; 0: there is none.

  // What a restore has to know of its target. 0 before founding.
  Index first_index = 0;
  UnixMillis clock = 0;
  uint64_t max_key_bytes = 0;
  uint64_t max_value_bytes = 0;
};

struct PartitionView {
  std::vector<uint32_t> replicas;  // Positions in ClusterView::nodes.
  uint32_t owner = 0;              // As far as known here, else the preferred one.
  Term term = 0;                   // 0: not known here.
  Index base = 0;
  bool leaderless = false;  // It has a replica here, and no owner.
};

struct RingView {
  ClusterView cluster;
  std::vector<PartitionView> partitions;  // All of them; of those of other shards the replicas.
  bool key_tags = false;
};

// Adds what another shard of the same node has to show to the view of the first one. One of them
// may hold another epoch than the other for a moment: then only what it says of its own replicas is
// added.
void Merge(ClusterView& first, const ClusterView& other);
void Merge(RingView& first, const RingView& other, const Shard& of);

}  // namespace kvd::node

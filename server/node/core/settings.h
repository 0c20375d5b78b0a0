// The options and constants of a node's components. They stand apart from their classes, so that
// code outside this module includes no component.
//
// Pure values.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/clock.h"
#include "common/types.h"
#include "server/heartbeat/failure_detector.h"
#include "server/heartbeat/pacer.h"
#include "server/topology/silence.h"
#include "server/topology/topology.h"

namespace kvd::node {

struct PeerOptions {
  Duration heartbeat_interval = std::chrono::milliseconds(100);

  // A peer silent for this long after it was first suspected counts as down.
  Duration down_after = std::chrono::milliseconds(1000);
  heartbeat::FailureDetector::Options detector;

  // Idle nodes send fewer heartbeats (heartbeat::Pacer) only if there are more members than this.
  size_t few_members = heartbeat::kFewMembers;
};

struct ReplicaOptions {
  Duration election_timeout = std::chrono::seconds(1);

  // Replicas campaign one after another, in ring order. Each waits this long, plus a round trip,
  // for every replica ahead of it.
  Duration rank_delay = std::chrono::milliseconds(50);

  // Advance() also refreshes the timers due within this time. Heartbeats have postponed most of
  // them, so they would wake the node for nothing. It must exceed the heartbeat interval.
  Duration look_ahead = std::chrono::milliseconds(150);

  // How often leadership is handed back to preferred owners.
  Duration rebalance_every = std::chrono::seconds(1);

  // A replica that has not heard from a leader for this long asks whether it is still a member.
  Duration in_touch_for = std::chrono::seconds(1);

  // Log entries are kept for this many store flushes after the store no longer needs them, for
  // watchers that catch up. LogRetention keeps them longer for members that lack them.
  size_t flushes_kept = 4;

  // A log of up to this size is worth retaining, however small its partition is.
  uint64_t small_log_bytes = 16U << 10U;

  // The entries read from disk that may be in flight to one peer.
  uint64_t catch_up_window_bytes = 3U << 20U;

  uint64_t seed = 0;

  // Limits that apply to each replica separately; raft::Replica::Options describes them.
  uint64_t max_append_bytes = 256U << 10U;
  uint64_t max_inflight_bytes = 1U << 20U;
  uint64_t max_uncommitted_bytes = 16U << 20U;
  uint64_t cache_bytes = 1U << 13U;
  Index applied_together = 16;
};

struct SnapshotOptions {
  // Chunks that are not acknowledged in this time are sent again. If their receiver has not
  // acknowledged any yet, the transfer ends instead.
  Duration timeout = std::chrono::seconds(10);
};

struct SystemGroupOptions {
  // The interval between reconciliation passes while there is work, and while there is none.
  Duration busy_every = std::chrono::milliseconds(100);
  Duration idle_every = std::chrono::seconds(5);

  // Nodes that ask to join within this time of one another join in one step.
  Duration join_window = std::chrono::milliseconds(500);

  // A Raft membership change is requested again if its group has not reported it after this long.
  Duration repeat_after = std::chrono::milliseconds(500);

  // Limits per receiving node: the transfer rate, and the number of concurrent transfers.
  uint64_t bytes_per_second = 16U << 20U;
  uint32_t transfers = 2;

  topology::RemovalRules removal;

  // If false, the topology still changes, but no replicas are moved to match it.
  bool reconciles = true;
};

// The limits on requests. They can be changed at run time.
struct RequestLimits {
  uint64_t max_key_bytes = 4096;
  uint64_t max_value_bytes = 1U << 20U;
  uint64_t max_inflight_bytes = 256U << 20U;  // For all shards together.
  // Beyond so many bytes that wait for the appliers, the node takes no entries from other nodes.
  uint64_t max_unapplied_bytes = 64U << 20U;
  uint32_t max_watches = 20000;
  Duration request_default = std::chrono::seconds(2);
  Duration request_max = std::chrono::seconds(30);

  // Operations that take at least this long are logged; 0 disables the slow log.
  Duration slow = std::chrono::milliseconds(500);

  std::optional<bool> large_collections = {};  // Whether keys may get parts; see AllowsParts().
};

// Whether keys may get parts. `large_collections` is the setting of that name.
//
// In a cluster that was founded below level 7, a node at level 10 has parts off by default, and
// cannot rename or copy a key that has some. Such a cluster gets them when the upgrade has ended.
[[nodiscard]] inline bool AllowsParts(const topology::Topology& cluster,
                                      std::optional<bool> large_collections) {
  return large_collections.value_or(cluster.Permits(Feature::kPartsByDefault) ||
                                    cluster.WasFoundedWith(Feature::kParts));
}

// The lowest replication factor at which groups keep a majority while a node is wiped and refilled.
inline constexpr uint32_t kReplicasToRenew = 3;

// The key under which the system group stores the newest topology.
inline constexpr std::string_view kTopologyKey = "topology";

}  // namespace kvd::node

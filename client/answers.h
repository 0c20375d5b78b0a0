// The responses of nodes, as plain values: entries, the ring, the state of the cluster.
//
// Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/expiry.h"
#include "common/clock.h"
#include "common/incident.h"
#include "common/key_placement.h"
#include "common/owner_preference.h"
#include "common/slowness.h"
#include "common/standby.h"
#include "common/types.h"
#include "common/uuid.h"

namespace kvd::client {

struct Served {
  PartitionId partition;
  std::string owner;     // The name of the partition's owner (its Raft leader).
  uint32_t hops = 0;     // How often the request was forwarded, 0 to 2. 0: sent to the owner.
  std::string endpoint;  // The contacted node, as written in Options::endpoints.
  Duration took{};       // From sending the request to receiving the response.
};

struct Entry {
  std::string value;
  Version version = 0;  // The key's version. Each write in a partition gets a higher one.

  // The key is a large collection or string of the Redis port; see Options::accepts_parts. `value`
  // is then empty, and `root` is the opaque value that the key has beside its parts. To copy such a
  // key, see parts.h.
  bool has_parts = false;
  std::string root{};
};

// The result of Get(). A read with Consistency::kStale reflects at least the writes that were
// acknowledged more than `stale_by` ago. `stale_by` is nullopt if the node knows no such bound.
struct GetAnswer {
  std::optional<Entry> entry;  // nullopt: the key is absent.
  std::optional<Duration> stale_by;
  Served served;
  std::optional<Expires> expires{};  // nullopt: the key is absent, or does not expire.
};

struct ExistsAnswer {
  std::optional<Version> version;  // nullopt: the key is absent.
  std::optional<Duration> stale_by;
  Served served;
  std::optional<Expires> expires{};
};

// The result of Put(). A write whose condition failed has written nothing. `actual_version`, here
// and in the structs below, is then the key's current version, or 0 if the key is absent.
struct PutAnswer {
  Version version = 0;                    // The version this write created.
  std::optional<Version> actual_version;  // Set only if the condition failed.
  Served served;

  [[nodiscard]] bool written() const { return !actual_version; }
};

struct DeleteAnswer {
  std::optional<Version> version;         // The deletion's version; nullopt: nothing was deleted.
  std::optional<Version> actual_version;  // Set only if the condition failed.
  Served served;
};

struct IncrementAnswer {
  int64_t value = 0;    // The value after the increment.
  Version version = 0;  // The version this write created.
  Served served;
  std::optional<Version> actual_version{};  // Set only if the condition failed.

  [[nodiscard]] bool written() const { return !actual_version; }
};

struct TouchAnswer {
  std::optional<Version>
      version;  // The new version; nullopt: the key is absent, or a condition failed.
  std::optional<Version> actual_version;  // Set only if the condition failed.
  Served served;
};

struct AppendAnswer {
  uint64_t position = 0;  // The position of the new event.
  Version version = 0;    // The new version of the log's counter.
  Served served;
};

// The position of the last event that a call has appended to each log, by the log's name.
using EventPositions = std::map<std::string, uint64_t>;

struct BatchAnswer {
  Version version = 0;                    // The new version, shared by all written keys.
  std::optional<Version> actual_version;  // Set only if the condition on `failed_key` failed.
  std::string failed_key;
  Served served;
  EventPositions positions{};

  [[nodiscard]] bool written() const { return !actual_version; }
};

// Has no version, because the keys of a transaction get one in each partition.
struct TransactAnswer {
  std::optional<Version> actual_version;  // Set only if the condition on `failed_key` failed.
  std::string failed_key;
  Served served;  // Of the first key. Not set if a function wrote nothing.

  // It was the condition on a range that failed. `failed_key` is the start of that range.
  bool range_failed = false;

  EventPositions positions{};

  [[nodiscard]] bool written() const { return !actual_version; }
};

struct ScanEntry {
  std::string key;
  std::string value{};  // Filled only with Want::kValues.

  // A scan with Want::kKeys leaves the following fields unset.
  Version version = 0;
  uint64_t value_bytes = 0;
  std::optional<Expires> expires{};

  // As in Entry.
  bool has_parts = false;
  std::string root{};
};

struct ScanPage {
  std::vector<ScanEntry> entries{};  // In key order, or its reverse.
  uint64_t count = 0;                // The number of keys in this page, also with Want::kCount.

  // The cursor for ScanOptions::after. Only an empty cursor ends a scan; an empty page does not.
  std::string next{};

  // The nodes have confirmed that the page shows its keys as they were at one moment.
  bool atomic = false;
};

enum class NodeState : uint8_t {
  kUp,
  kSuspect,   // Has sent no heartbeat for longer than is usual for this node.
  kDown,      // Unreachable.
  kJoining,   // Listed in the cluster file, but the cluster is not founded yet.
  kDraining,  // Shutting down gracefully, and still serving.
  kUnknown,   // A state added by a newer release.
};

// Returns the name of the state as kvctl prints it: "up", "suspect", ...
[[nodiscard]] std::string_view StateName(NodeState state);

struct PingAnswer {
  std::string cluster;
  std::string node;
  std::optional<Uuid> cluster_id;  // nullopt: the cluster is not founded yet.
  Uuid node_uuid;
  std::string version;
  uint32_t feature_level = 0;
  std::string endpoint;
  Duration took{};
};

// What waits for transactions in the partitions that a node owns.
struct Locks {
  uint32_t intents = 0;  // Parts of transactions that lock keys.
  uint32_t waiters = 0;  // Requests that wait for keys.

  // How long the oldest intent has been there, its partition, and the partition that has to decide.
  Duration oldest{};
  PartitionId partition{};
  PartitionId home{};

  bool has_transactions = false;  // One of the node's replicas has ever taken part in one.
};

// Stands for the system group, the Raft group that stores the cluster's membership.
inline constexpr PartitionId kSystemPartition{UINT32_MAX};

struct NodeLoad {
  uint64_t keys = 0;
  uint64_t disk_bytes = 0;
  Duration uptime{};
  std::string version;

  // The free and total space of the node's entire disk, which other programs may share. 0: unknown.
  uint64_t disk_free_bytes = 0;
  uint64_t disk_capacity_bytes = 0;
  bool disk_full = false;     // Puts to the node's partitions are refused.
  bool disk_stalled = false;  // The disk is too slow, so the node gives up its leaderships.

  // Among the node's replicas, the partition with the most keys.
  uint32_t largest_partition = 0;
  uint64_t largest_partition_keys = 0;

  uint32_t awaited_snapshots = 0;  // How many of the node's replicas need a Raft snapshot.
  bool damaged = false;            // The node has found corruption in its data.

  // How far the machine's wall clock is ahead of the clock that the node uses for expiry.
  std::chrono::milliseconds wall_clock_ahead = {};

  Locks locks = {};

  // Within one status, nodes with the same number have the same access rules in effect, or the same
  // users for Redis clients. 0: unknown, or the node has no port for Redis clients.
  uint32_t rules_variant = 0;
  uint32_t users_variant = 0;
  bool reload_failed = false;  // The last reload of the node's cluster file changed nothing.

  // The node's replicas that are known to be damaged, and those of them that neither apply nor
  // serve anything. Both may include kSystemPartition. `damaged` may be set without any.
  std::vector<PartitionId> damaged_partitions = {};
  std::vector<PartitionId> halted_partitions = {};
  std::string renewal_obstacle = {};  // Why a damaged node does not copy its data anew yet.

  // The memory that the node's settings may need, and the limit of its cgroup. 0: none, or unknown.
  uint64_t memory_needed_bytes = 0;
  uint64_t memory_limit_bytes = 0;

  // The revision of the access policy that the node enforces and has on disk. 0: no mutual TLS.
  uint32_t access_revision = 0;
  bool ignores_file_access = false;  // Its file has other rules or users than the cluster holds.

  // The estimated bytes that the node has yet to receive, and how fast they shrink. 0: it has
  // caught up.
  uint64_t catch_up_bytes = 0;
  uint64_t catch_up_bytes_per_second = 0;

  uint32_t held_feature_level = 0;  // The level at which the node holds an upgrade open; 0: none.

  uint32_t standby_revision = 0;  // That the node enforces and has on disk.

  // With `disk_stalled`: what is too slow, for display.
  std::string stall_cause = {};

  // "systemd", "kubernetes", "container", "background" or "shell". Empty: not reported.
  std::string started_by = {};

  std::vector<Incident> incidents = {};  // The faults that the node has met lately.

  // Set while the node is much slower than its peers, and so gives up its leaderships.
  std::optional<Slowness> slowness = {};

  // The node's machine is going to shut down or reboot within an hour.
  bool shutdown_scheduled = false;

  // Returns the free share of the disk in percent, rounded down; nullopt: the capacity is unknown.
  [[nodiscard]] std::optional<uint64_t> disk_free_percent() const {
    if (disk_capacity_bytes == 0) return std::nullopt;
    return static_cast<uint64_t>(100.0 * static_cast<double>(disk_free_bytes) /
                                 static_cast<double>(disk_capacity_bytes));
  }
};

struct NodeStatus {
  std::string name;
  std::optional<Uuid> uuid;  // nullopt: not known yet.
  std::string address;
  std::string peer_address;
  std::string zone;
  NodeState state = NodeState::kUnknown;
  Duration silent{};          // How long the node has been in a state other than kUp.
  std::string silent_reason;  // Why the node is not up, such as "connection refused" or "silent".
  uint32_t owned = 0;
  uint32_t replicas = 0;
  std::optional<NodeLoad> load;  // nullopt: the node has never been heard from.

  // Log entries that the node's replicas have committed but not yet applied; nullopt: unknown.
  std::optional<uint64_t> behind;

  // This node's clock minus the responding node's clock; nullopt: unknown.
  std::optional<std::chrono::milliseconds> clock_ahead = {};

  Duration maintenance_left{};  // See Admin::SetMaintenance(). 0: the node is not in maintenance.

  uint32_t feature_level = 0;  // The highest one that the node accepts. 0: not reported.
  std::optional<Duration> large_ago = {};  // When the node last passed StatusProbe::check_paths.
};

// Latency histograms of the client operations that a node has served since it started. Bucket i
// counts latencies in (kBounds[i-1], kBounds[i]]; see common/durations.h. The last has no limit.
struct Traffic {
  std::vector<uint64_t> reads;
  std::vector<uint64_t> writes;
};

// The cluster as the responding node sees it.
struct ClusterStatus {  // NOLINT(clang-analyzer-optin.performance.Padding): the order is released.
  std::string cluster;
  Epoch epoch;  // The version number of the cluster's topology; 0 until the cluster is founded.
  uint32_t partitions = 0;
  uint32_t replication = 0;         // The current replication factor.
  uint32_t replication_wished = 0;  // The replication factor once there are enough nodes.
  std::string answered_by;
  std::vector<NodeStatus> nodes;  // In order of name.
  std::string waiting_for;        // Why the cluster is not founded yet; empty once it is.
  uint32_t leaderless = 0;        // Partitions that have no owner and are unavailable.
  std::string halted;             // Why a pending change is blocked; empty if none is.
  std::string endpoint;

  // The number of partitions with fewer than `replication` caught-up voters, and whether the Raft
  // group that stores the cluster's membership lacks a voter. One more failure may stop them.
  uint32_t weakened_partitions = 0;
  bool weakened_system_group = false;
  // Latencies of the operations that the responding node has served; nullopt: not reported.
  std::optional<Traffic> traffic;

  // The cluster was just founded, and some partitions are still moving to their preferred owners.
  // Or a node was just removed, and not all others know it yet.
  bool settling = false;

  std::optional<Uuid> cluster_id = {};  // nullopt: the cluster is not founded yet.
  Index first_index = 0;                // Every key version in the cluster is higher than this.

  // The time on the clock that the responding node uses for expiry. 0: not reported.
  UnixMillis clock = 0;

  // The largest key and the largest value that the responding node accepts. 0: not reported.
  uint64_t max_key_bytes = 0;
  uint64_t max_value_bytes = 0;

  // Pairs of nodes, by name, that are up but cannot reach each other.
  std::vector<std::pair<std::string, std::string>> cut_links = {};

  bool allows_parts = false;  // Keys may get parts: see parts.h.

  // Partitions that have an owner, but commit no write until a replica has caught up.
  uint32_t stalled_partitions = 0;

  std::vector<Standby> standbys = {};  // With those that were promoted lately.

  // The responding node is no member yet, but has found that its cluster exists.
  bool awaits_admission = false;

  OwnerPreference preference = {};  // See Admin::SetPreference().
  bool checks_paths = false;        // The node heeds StatusProbe::check_paths.
};

struct RingNode {
  std::string name;
  std::string address;
  std::string zone;
  NodeState state = NodeState::kUnknown;
  Duration silent{};
};

// The placement of one partition. `replicas` and `owner` are valid indexes into Ring::nodes.
struct RingPartition {
  std::vector<uint32_t> replicas;  // In ring order: the first is the preferred owner.
  uint32_t owner = 0;
  Term term = 0;  // The owner's Raft term; 0: unknown to the responding node.
  Index base = 0;
  bool leaderless = false;  // There is no leader now, so `owner` is only the preferred one.
};

struct Ring {
  std::string cluster;
  Epoch epoch;
  uint32_t replication = 0;
  std::vector<RingNode> nodes;
  std::vector<RingPartition> partitions;  // Indexed by partition id; the size is a power of two.
  std::string endpoint;
  bool key_tags = false;
  OwnerPreference preference = {};

  [[nodiscard]] KeyPlacement key_placement() const {
    return {static_cast<uint32_t>(partitions.size()), key_tags};
  }
};

}  // namespace kvd::client

// What nodes answer, as plain values: entries, the ring, the state of the cluster.
//
// Threading: values.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/expiry.h"
#include "common/clock.h"
#include "common/key_placement.h"
#include "common/types.h"
#include "common/uuid.h"

namespace kvd::client {

// How an operation was served.
struct Served {
  PartitionId partition;
  std::string owner;     // The node, by name, that owned the partition and decided.
  uint32_t hops = 0;     // 0: the node asked is the owner; 1: it forwarded; 2: by way of another.
  std::string endpoint;  // The node asked, as it was given in the options.
  Duration took{};       // From sending to the answer.
};

struct Entry {
  std::string value;
  Version version = 0;  // Increases with every write of a partition.
};

// A read with Consistency::kStale also says how stale: every write answered longer ago than
// `stale_by` is in the answer; nullopt if the node cannot tell.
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

// Writes with a condition that failed wrote nothing, and say what was found: the version the key is
// at, 0 if it is absent.
struct PutAnswer {
  Version version = 0;                    // The version this write created.
  std::optional<Version> actual_version;  // Set: the condition failed.
  Served served;

  [[nodiscard]] bool written() const { return !actual_version; }
};

struct DeleteAnswer {
  std::optional<Version> version;         // Of the deletion; nullopt: nothing was deleted.
  std::optional<Version> actual_version;  // Set: the condition failed.
  Served served;
};

struct IncrementAnswer {
  int64_t value = 0;    // The sum.
  Version version = 0;  // The version this write created.
  Served served;
  std::optional<Version> actual_version{};  // Set: the condition failed.

  [[nodiscard]] bool written() const { return !actual_version; }
};

struct TouchAnswer {
  std::optional<Version>
      version;  // The new one; nullopt: the key is absent, or a condition failed.
  std::optional<Version> actual_version;  // Set: the condition failed.
  Served served;
};

struct BatchAnswer {
  Version version = 0;                    // Of every key written.
  std::optional<Version> actual_version;  // Set: the condition of `failed_key` failed.
  std::string failed_key;
  Served served;

  [[nodiscard]] bool written() const { return !actual_version; }
};

struct ScanEntry {
  std::string key;
  std::string value{};  // Only with Want::kValues.

  // Not with Want::kKeys.
  Version version = 0;
  uint64_t value_bytes = 0;
  std::optional<Expires> expires{};
};

struct ScanPage {
  std::vector<ScanEntry> entries{};  // In key order.
  uint64_t count = 0;                // The keys of this page, also with Want::kCount.

  // For ScanOptions::after. Only an empty `next` ends a scan: a page may be short, or empty.
  std::string next{};
};

enum class NodeState : uint8_t {
  kUp,
  kSuspect,   // Silent for longer than its rhythm allows.
  kDown,      // Unreachable.
  kJoining,   // Known from the cluster file, not founded yet.
  kDraining,  // Stopping on request; it still answers.
  kUnknown,   // A state of a newer version.
};

// "up", "suspect", ... as in kvctl's output.
[[nodiscard]] std::string_view StateName(NodeState state);

struct PingAnswer {
  std::string cluster;
  std::string node;
  std::optional<Uuid> cluster_id;  // nullopt: not founded yet.
  Uuid node_uuid;
  std::string version;
  uint32_t feature_level = 0;
  std::string endpoint;
  Duration took{};
};

// What a node last told about itself.
struct NodeLoad {
  uint64_t keys = 0;
  uint64_t disk_bytes = 0;
  Duration uptime{};
  std::string version;

  // Of the whole disk, by whomever; 0: not known.
  uint64_t disk_free_bytes = 0;
  uint64_t disk_capacity_bytes = 0;
  bool disk_full = false;     // Puts to what the node owns are refused.
  bool disk_stalled = false;  // Writes take too long: the node gives what it owns to others.

  // Of the partitions that the node has a replica of, the one with the most keys.
  uint32_t largest_partition = 0;
  uint64_t largest_partition_keys = 0;

  uint32_t awaited_snapshots = 0;  // Its replicas that need one.
  bool damaged = false;            // It has found damage in its data.

  // How far its machine's clock is ahead of the one by which it lets keys expire.
  std::chrono::milliseconds wall_clock_ahead = {};

  // In percent, rounded down; nullopt: not known.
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
  Duration silent{};          // How long in a state other than up.
  std::string silent_reason;  // "connection refused", "silent".
  uint32_t owned = 0;
  uint32_t replicas = 0;
  std::optional<NodeLoad> load;  // nullopt: never heard.

  // Log entries committed and not yet applied by its replicas; nullopt: not known.
  std::optional<uint64_t> behind;

  // How far its clock is ahead of the answering node's; negative: behind. nullopt: not known.
  std::optional<std::chrono::milliseconds> clock_ahead = {};
};

// What clients asked of a node since it started: how many operations were answered within each of
// the Durations::kBounds of common/durations.h, and longer than the one before; then the rest.
struct Traffic {
  std::vector<uint64_t> reads;
  std::vector<uint64_t> writes;
};

// The cluster as the answering node sees it.
struct ClusterStatus {
  std::string cluster;
  Epoch epoch;  // 0 before founding.
  uint32_t partitions = 0;
  uint32_t replication = 0;         // Replicas of each key now,
  uint32_t replication_wished = 0;  // and as the cluster file has it.
  std::string answered_by;
  std::vector<NodeStatus> nodes;  // In order of name.
  std::string waiting_for;        // Empty when founded.
  uint32_t leaderless = 0;        // Partitions without an owner: not served now.
  std::string halted;             // Why what is due is not done; empty: nothing is in the way.
  std::string endpoint;

  // Partitions with fewer than `replication` replicas that vote and are caught up, and whether the
  // group that decides about members lacks a voter: one more failure may stop them.
  uint32_t weakened_partitions = 0;
  bool weakened_system_group = false;

  std::optional<Traffic> traffic;  // Of the answering node; nullopt: it does not tell.

  // The cluster was just founded: some partitions still move to the nodes that shall own them.
  bool settling = false;

  std::optional<Uuid> cluster_id = {};  // nullopt: not founded yet.
  Index first_index = 0;                // Every version is above it.

  // The clock by which the answering node lets keys expire. 0: it does not tell.
  UnixMillis clock = 0;

  // The limits of the answering node. 0: it does not tell.
  uint64_t max_key_bytes = 0;
  uint64_t max_value_bytes = 0;

  // The names of nodes that are up and cannot reach each other.
  std::vector<std::pair<std::string, std::string>> cut_links = {};
};

struct RingNode {
  std::string name;
  std::string address;
  std::string zone;
  NodeState state = NodeState::kUnknown;
  Duration silent{};
};

// Positions are in Ring::nodes, and within its bounds.
struct RingPartition {
  std::vector<uint32_t> replicas;  // In ring order: the first is the preferred owner.
  uint32_t owner = 0;
  Term term = 0;  // 0: not known to the answering node.
  Index base = 0;
  bool leaderless = false;  // Nobody owns it; `owner` is the preferred one.
};

struct Ring {
  std::string cluster;
  Epoch epoch;
  uint32_t replication = 0;
  std::vector<RingNode> nodes;
  std::vector<RingPartition> partitions;  // A power of two of them.
  std::string endpoint;
  bool key_tags = false;

  // Finds the partition of a key.
  [[nodiscard]] KeyPlacement key_placement() const {
    return {static_cast<uint32_t>(partitions.size()), key_tags};
  }
};

}  // namespace kvd::client

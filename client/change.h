// Changes of the cluster: the requests, the plan of a change, and the job that executes it.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/types.h"

namespace kvd::client {

// Adds a node as soon as it has contacted the cluster. `zone` matters only for a dry run: when the
// node really joins, it reports its own zone.
struct Join {
  std::string node;
  std::string zone{};
};

// Decommissions a live member, which hands over all its replicas and then stops.
struct Leave {
  std::string node;
  bool accept_fewer_copies = false;  // Proceed even if the replication factor must drop.
};

// Removes a failed member and rebuilds its replicas elsewhere. Refused if the member responds.
struct Remove {
  std::string node;
  bool accept_fewer_copies = false;
};

// Replaces the member `node` by the new node `by`, as soon as `by` has contacted the cluster.
struct Replace {
  std::string node;
  std::string by;
  std::string zone{};
};

// Spreads the replicas as evenly as the zones permit.
struct Rebalance {};

// Programs visit all alternatives, so further changes get calls of their own.
using Change = std::variant<Join, Leave, Remove, Replace, Rebalance>;

// Gives each key 1 to 7 replicas, and at most one for each node. See Admin::StartReplicas().
struct SetReplicas {
  uint32_t replicas = 0;
  bool accept_fewer_copies = false;  // Proceed even if that lowers the number.
};

enum class JobKind : uint8_t {
  kJoin,
  kLeave,
  kRemove,
  kReplace,
  kRebalance,
  kUnknown,  // A kind added by a newer release.
  kReplicas,
};

// Returns the name of the kvctl command that starts such a job: "join", "leave", ...
[[nodiscard]] std::string_view JobKindName(JobKind kind);

[[nodiscard]] JobKind KindOf(const Change& change);

// Returns the nodes that the change affects, ordered as in Job::nodes.
[[nodiscard]] std::vector<std::string> NodesOf(const Change& change);

// The actual and the desired members of a partition's Raft group.
struct Group {
  enum class Role : uint8_t {
    kVoter,
    kLearner,  // Receives the data, but does not vote yet.
    kMissing,  // The node should have a replica, but has none.
    kUnknown,  // A role added by a newer release.
  };
  struct Copy {
    std::string node;
    Role role = Role::kUnknown;
    bool wished = false;  // The node should have a replica.
    bool active = false;  // The owner has recently heard from this replica.
    uint64_t behind = 0;  // Log entries that the replica has yet to receive.
  };

  PartitionId partition;
  std::string owner;         // The name of the group's Raft leader; empty: no leader has reported.
  std::vector<Copy> copies;  // The desired replicas in ring order, then any others.
  uint64_t bytes = 0;
  uint64_t keys = 0;
  std::string reason;  // Why the group cannot reach its desired state; empty: not blocked.
};

struct Plan {
  struct Transfer {
    std::string from;  // The node that gives up the replicas; empty if no node loses them.
    std::string to;
    uint64_t copies = 0;
    uint64_t bytes = 0;
  };

  struct Share {
    std::string node;
    std::string zone;
    uint32_t replicas = 0;
    uint32_t owned = 0;
  };

  // A node or zone that is a single point of failure: without it, some partitions lose all their
  // replicas or their majority.
  struct Exposure {
    enum class Of : uint8_t {
      kNode,
      kZone,
      kUnknown,  // A kind of failure added by a newer release. `name` is then empty.
    };

    Of of = Of::kUnknown;
    std::string name;
    uint32_t lost = 0;     // Partitions that would lose all their replicas.
    uint32_t stopped = 0;  // Partitions that would lose their majority, including `lost`.
  };

  struct Side {
    std::vector<Share> shares;  // In order of name.
    // The replica count of the fullest node, divided by the mean of all nodes, times 1000.
    uint32_t fullest = 0;
    std::vector<Exposure> exposures;
    uint32_t replication = 0;  // The replication factor.
  };

  std::vector<Transfer> transfers;  // In order of `from` and `to`.
  uint64_t copies = 0;              // Replicas to create.
  uint64_t minimum_copies = 0;      // The fewest copies that any balanced placement would need.
  uint64_t bytes = 0;               // Bytes to copy.
  Duration time{};                  // The estimated duration at the configured rate limit.
  Side before;
  Side after;
};

enum class JobState : uint8_t {
  kRunning,
  kWaiting,  // Blocked for now; see Job::reason.
  kAborting,
  kDone,
  kAborted,
  kUnknown,  // A state added by a newer release.
};

// Returns the name of the state as kvctl prints it: "running", "waiting", ...
[[nodiscard]] std::string_view JobStateName(JobState state);

struct Job {
  // Jobs are numbered from 1. The id is 0 while a job waits for its node to contact the cluster.
  uint64_t id = 0;
  JobKind kind = JobKind::kUnknown;
  JobState state = JobState::kUnknown;
  // The affected node. For kReplace: the old, then the new one. While a damaged node restarts with
  // empty data, there is no new one yet.
  std::vector<std::string> nodes{};
  std::string asked_by{};

  // How many replicas the job had to create when it started, and how many remain. After an abort,
  // both count the replica changes to undo. `copies_left` can exceed `copies`.
  uint64_t copies = 0;
  uint64_t copies_left = 0;

  // Bytes copied and still to copy, counted since the responding node began to track the job.
  uint64_t bytes_done = 0;
  uint64_t bytes_left = 0;
  uint64_t bytes_per_second = 0;
  Duration age{};                  // How long the job has been observed to run.
  std::optional<Duration> left{};  // The estimated remaining time; nullopt: unknown.

  std::string reason{};   // Why the job is blocked; empty if it is making progress.
  uint32_t replicas = 0;  // For kReplicas: the number that was asked for.

  // By the cluster's clock. 0: the job has not started or ended, or the cluster did not record it.
  UnixMillis started_at = 0;
  UnixMillis ended_at = 0;

  [[nodiscard]] bool has_ended() const {
    return state == JobState::kDone || state == JobState::kAborted;
  }
  [[nodiscard]] uint64_t copies_done() const {
    return copies_left < copies ? copies - copies_left : 0;
  }
  [[nodiscard]] uint64_t bytes_total() const { return bytes_done + bytes_left; }
};

}  // namespace kvd::client

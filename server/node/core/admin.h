// Requests of operators and their responses: changes of the cluster, plans and jobs. They are
// routed like any other operation, and served by the leader of the system group.
//
// Nodes are identified by name, because operators use names and a future member has no id yet.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/copy_claim.h"
#include "common/large_variant.h"
#include "common/standby.h"
#include "server/topology/topology.h"

namespace kvd::node {

// Adds a node once it has contacted the cluster. `zone` is used only to preview the join in a plan.
struct JoinNode {
  std::string node;
  std::string zone = {};

  friend bool operator==(const JoinNode&, const JoinNode&) = default;
};

// Moves a live member's replicas away, then removes it. With `accept_fewer_copies`, it does so even
// if fewer nodes remain than the replication factor.
struct LeaveNode {
  std::string node;
  bool accept_fewer_copies = false;

  friend bool operator==(const LeaveNode&, const LeaveNode&) = default;
};

// Removes a lost member. Refused while the member is reachable.
struct RemoveNode {
  std::string node;
  bool accept_fewer_copies = false;

  friend bool operator==(const RemoveNode&, const RemoveNode&) = default;
};

// Replaces `node` with `by`, once `by` has contacted the cluster.
struct ReplaceNode {
  std::string node;
  std::string by;
  std::string zone = {};

  friend bool operator==(const ReplaceNode&, const ReplaceNode&) = default;
};

struct Rebalance {
  friend bool operator==(const Rebalance&, const Rebalance&) = default;
};

// See kvd.v1.ChangeRequest.SetReplicas.
struct SetReplicas {
  uint32_t replicas = 0;
  bool accept_fewer_copies = false;

  friend bool operator==(const SetReplicas&, const SetReplicas&) = default;
};

using Change = std::variant<JoinNode, LeaveNode, RemoveNode, ReplaceNode, Rebalance, SetReplicas>;

struct PlanChange {
  Change change;

  friend bool operator==(const PlanChange&, const PlanChange&) = default;
};

// Starts a change. The response is the job that makes it, even if that job was already running.
struct StartChange {
  Change change;
  std::string asked_by = {};

  friend bool operator==(const StartChange&, const StartChange&) = default;
};

struct AbortJob {
  topology::JobId job;
  // If `job` is 0, the change that waits for this new node to contact the cluster is withdrawn.
  std::string node = {};

  friend bool operator==(const AbortJob&, const AbortJob&) = default;
};

struct ListJobs {
  std::optional<topology::JobId> job = {};  // The job to list; nullopt: all jobs.

  friend bool operator==(const ListJobs&, const ListJobs&) = default;
};

// Lists the replicas of `partition`, or, if nullopt, of each group that differs from the topology.
struct ListGroups {
  std::optional<PartitionId> partition = {};

  friend bool operator==(const ListGroups&, const ListGroups&) = default;
};

// Makes or renews the claim of a copy, or removes it.
struct ClaimCopy {
  CopyClaim claim;
  bool release = false;

  friend bool operator==(const ClaimCopy&, const ClaimCopy&) = default;
};

// Lists the claims that share keys with `prefix`.
struct ListCopyClaims {
  std::string prefix;

  friend bool operator==(const ListCopyClaims&, const ListCopyClaims&) = default;
};

// See kvd.v1.Admin.SetStandby. The response is Written, with the revision as its version.
struct SetStandby {
  Standby standby;

  friend bool operator==(const SetStandby&, const SetStandby&) = default;
};

// See kvd.v1.Admin.StandbyProgress. The response is a StandbyState. Without
// Feature::kWholeUpdates it is Written, with the time as its version.
struct StandbyProgress {
  static constexpr Duration kLongestPause = std::chrono::minutes(1);

  std::string prefix;
  uint64_t copy_id = 0;
  std::optional<UnixMillis> complete_at = {};
  uint64_t sequence = 0;
  bool is_mid_update = false;
  std::optional<Duration> pause = {};

  friend bool operator==(const StandbyProgress&, const StandbyProgress&) = default;
};

// See kvd.v1.Admin.VerifyPartition.
struct VerifyPartition {
  PartitionId partition;
  uint64_t run = 0;

  friend auto operator<=>(const VerifyPartition&, const VerifyPartition&) = default;
};

struct Verification {
  enum class State : uint8_t { kReading = 1, kEqual, kDifferent, kDamaged, kMissing, kUnreachable };
  struct Replica {
    std::string node;
    State state = State::kReading;
    uint64_t keys = 0;
    uint64_t bytes = 0;
    bool has_damaged_files = false;

    friend bool operator==(const Replica&, const Replica&) = default;
  };

  bool is_done = false;
  std::vector<Replica> replicas = {};

  friend bool operator==(const Verification&, const Verification&) = default;
};

// See kvd.v1.Admin.SetAccess. The response is Written, with the revision as its version.
struct SetAccess {
  uint32_t if_revision = 0;
  std::string policy;        // As in topology::HeldAccess.
  std::string summary = {};  // What changes, for the log of the asked node. It is not forwarded.

  friend bool operator==(const SetAccess&, const SetAccess&) = default;
};

// See kvd.v1.Admin.SetMaintenance. The response is Written, with the epoch as its version.
struct SetMaintenance {
  static constexpr Duration kLongest = std::chrono::days(30);

  std::string node;
  Duration duration{};

  friend bool operator==(const SetMaintenance&, const SetMaintenance&) = default;
};

// See kvd.v1.Admin.SetPreference. The response is Written, with the epoch as its version.
struct SetPreference {
  OwnerPreference preference;
  bool validate_only = false;

  friend bool operator==(const SetPreference&, const SetPreference&) = default;
};

// An operator's request. Idempotent: a change that is finished or in progress is not started again.
struct Administer {
  using Request = LargeVariant<ListJobs, PlanChange, StartChange, AbortJob, ListGroups, ClaimCopy,
                               ListCopyClaims, VerifyPartition, SetAccess, SetMaintenance,
                               SetStandby, StandbyProgress, SetPreference>;

  Request request;
  uint32_t access_revision = 0;  // As in partition::Command.

  // Whether it changes the topology without a job.
  [[nodiscard]] bool is_setting() const {
    return std::holds_alternative<SetAccess>(request) ||
           std::holds_alternative<SetStandby>(request) ||
           std::holds_alternative<SetMaintenance>(request) ||
           std::holds_alternative<SetPreference>(request);
  }

  [[nodiscard]] bool is_of_copies() const {
    return std::holds_alternative<ClaimCopy>(request) ||
           std::holds_alternative<StandbyProgress>(request) ||
           std::holds_alternative<ListCopyClaims>(request);
  }

  friend bool operator==(const Administer&, const Administer&) = default;
};

// A plan (topology/plan.h) with node names in place of ids.
struct PlanView {
  struct Transfer {
    std::string from;  // The node that gives up the replicas; empty if they are additional.
    std::string to;
    uint64_t copies = 0;
    uint64_t bytes = 0;

    friend bool operator==(const Transfer&, const Transfer&) = default;
  };
  struct Share {
    std::string node;
    std::string zone;
    uint32_t replicas = 0;
    uint32_t owned = 0;

    friend bool operator==(const Share&, const Share&) = default;
  };
  struct Failure {
    std::string name;
    bool is_zone = false;
    uint32_t lost = 0;
    uint32_t stopped = 0;

    friend bool operator==(const Failure&, const Failure&) = default;
  };
  struct Side {
    std::vector<Share> shares = {};  // One per member that accepts replicas.
    // The highest replica count of a node divided by the mean, in thousandths, rounded up.
    uint32_t fullest = 0;
    std::vector<Failure> failures = {};
    uint32_t replication = 0;  // Replicas of each key.

    friend bool operator==(const Side&, const Side&) = default;
  };

  std::vector<Transfer> transfers = {};
  uint64_t copies = 0;
  uint64_t minimum_copies = 0;
  uint64_t bytes = 0;
  Duration time{};  // The plan's duration, estimated from the allowed transfer rate.
  Side before = {};
  Side after = {};

  friend bool operator==(const PlanView&, const PlanView&) = default;
};

// topology::JobState, plus kWaiting for a running job that makes no progress.
enum class JobStage : uint8_t { kRunning = 1, kWaiting, kAborting, kDone, kAborted };

struct JobView {
  topology::JobId id = {};  // 0: the job starts when its new node contacts the cluster.
  topology::JobKind kind = topology::JobKind::kJoin;
  JobStage stage = JobStage::kRunning;
  std::vector<std::string> nodes = {};
  std::string asked_by = {};
  uint64_t copies = 0;
  uint64_t copies_left = 0;

  // Progress, measured since the responding node became leader of the system group.
  uint64_t bytes_done = 0;
  uint64_t bytes_left = 0;
  uint64_t bytes_per_second = 0;
  Duration age{};
  std::optional<Duration> left = {};

  std::string reason = {};  // Why the job makes no progress.
  uint32_t replicas = 0;    // topology::Job::replication_after.

  UnixMillis started_at = 0;  // These two are as in topology::Job.
  UnixMillis ended_at = 0;

  friend bool operator==(const JobView&, const JobView&) = default;
};

// A replica's role in its group. kMissing: the topology assigns it, but the group lacks it.
enum class ReplicaRole : uint8_t { kVoter = 1, kLearner, kMissing };

// A group's members as its leader reported them, compared with the desired placement.
struct GroupView {
  struct Copy {
    std::string node;
    ReplicaRole role = ReplicaRole::kVoter;
    bool desired = false;
    bool active = false;  // Whether the group's leader is in contact with this replica.
    uint64_t behind = 0;  // Lag in log entries.

    friend bool operator==(const Copy&, const Copy&) = default;
  };

  PartitionId partition;
  std::string owner = {};  // The name of the leader's node; empty if none has reported.
  // First the replicas that the topology assigns, in its order, then any others in the group.
  std::vector<Copy> copies = {};
  uint64_t bytes = 0;
  uint64_t keys = 0;
  std::string reason = {};  // What keeps the group from its desired placement; empty: nothing.

  friend bool operator==(const GroupView&, const GroupView&) = default;
};

struct Groups {
  std::vector<GroupView> groups = {};

  friend bool operator==(const Groups&, const Groups&) = default;
};

struct Jobs {
  std::vector<JobView> jobs = {};

  friend bool operator==(const Jobs&, const Jobs&) = default;
};

// The response to ListCopyClaims. That to ClaimCopy is empty.
struct CopyClaims {
  std::vector<CopyClaim> claims = {};

  friend bool operator==(const CopyClaims&, const CopyClaims&) = default;
};

}  // namespace kvd::node

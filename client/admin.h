// Administers a cluster through any node: changes which nodes are members and where replicas are.
//
//   const kvd::client::Admin admin(client);
//   auto job = admin.StartChange(kvd::client::Leave{.node = "n2"}, {.asked_by = "alice@laptop"});
//
// A change runs as a job, which continues by itself once started. Every call is idempotent: if the
// change is already in progress, the call returns its job. Calls are therefore retried like reads,
// at all endpoints, and never fail with ErrorKind::kOutcomeUnknown.
//
// Calls can be refused with UNSAFE_CHANGE, JOB_CONFLICT, NOT_FOUND (no such node or job),
// NAME_IN_USE, NODE_REMOVED, or NO_MAJORITY (the system group has no majority).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "client/activity.h"
#include "client/change.h"
#include "client/client.h"
#include "client/result.h"
#include "client/verification.h"
#include "common/copy_claim.h"
#include "common/log.h"
#include "common/standby.h"
#include "common/types.h"
#include "config/access.h"

namespace kvd::client {

struct ChangeOptions {
  std::optional<Duration> timeout{};
  std::string asked_by{};  // The requester, shown in Job::asked_by. At most 128 bytes.
};

struct ClaimOptions {
  std::optional<Duration> timeout{};
  std::stop_token stop{};  // Ends the call early, with an error.
};

// Who may do what at one node.
struct NodeAccess {
  uint32_t revision = 0;
  config::AccessPolicy
      policy{};  // Until it is adopted, with the rules and users of the node's file.
  std::string node{};

  // Of the node's cluster file.
  std::string uri_prefix{};
  std::vector<std::string> revoked_by_file{};
  std::string emergency_admin{};
  bool file_has_access = false;  // It has auth.rules or resp.users.
};

struct RestoreNotice {
  std::string backup{};  // Its name, in UTF-8.
  std::string prefix{};
  bool deletes = false;  // Keys that the backup lacks are deleted.
};

// Threading: thread-safe.
class Admin {
 public:
  // Shares the connections of `client`. They stay open as long as either object exists.
  explicit Admin(const Client& client);

  // Uses its own connections. Fails like Client::Open().
  static Result<Admin> Open(const Options& options);

  // Dry run: returns what the change would do if it started now.
  Result<Plan> PlanChange(const Change& change, CallOptions options = {}) const;

  // Starts the change. If the returned job has id 0, it starts once the new node makes contact.
  Result<Job> StartChange(const Change& change, const ChangeOptions& options = {}) const;

  // The same two for the number of replicas.
  Result<Plan> PlanReplicas(const SetReplicas& change, CallOptions options = {}) const;
  Result<Job> StartReplicas(const SetReplicas& change, const ChangeOptions& options = {}) const;

  // Starts to roll the job back. The rollback is complete when the job's state is kAborted.
  Result<Job> AbortJob(uint64_t job, CallOptions options = {}) const;

  // Withdraws the change that is waiting for `node` to contact the cluster. NOT_FOUND if none is.
  Result<Job> Withdraw(const std::string& node, CallOptions options = {}) const;

  // Returns the jobs in progress and the most recently finished ones, ordered by id. If `job` is
  // set, returns only that job, or NOT_FOUND if the cluster does not know it (any more).
  Result<std::vector<Job>> ListJobs(std::optional<uint64_t> job = std::nullopt,
                                    CallOptions options = {}) const;

  // Returns the Raft groups of all partitions that are not in their desired state. If `partition`
  // is set, returns only its group, or NOT_FOUND if there is no such partition.
  Result<std::vector<Group>> ListGroups(std::optional<PartitionId> partition = std::nullopt,
                                        CallOptions options = {}) const;

  // Sets the log level of `node` until it restarts or reloads its cluster file, and returns the
  // previous level. The endpoint must be that node: any other node refuses with WRONG_NODE.
  Result<LogLevel> SetLogLevel(const std::string& node, LogLevel level,
                               const ChangeOptions& options = {}) const;

  // Has the answering node write an audit line about a restore that will overwrite keys. Needs only
  // the right to write the prefix.
  Result<std::monostate> AnnounceRestore(const RestoreNotice& notice,
                                         CallOptions options = {}) const;

  // Returns the keys and clients that keep the answering node busy. It counts only the requests
  // that it has received from clients.
  Result<Activity> GetActivity(CallOptions options = {}) const;

  // Makes or renews the claim of a copy that writes to this cluster, or removes it. Both need only
  // the right to write the claim's prefix.
  Result<std::monostate> ClaimCopy(const CopyClaim& claim, const ClaimOptions& options = {}) const;
  Result<std::monostate> ReleaseCopy(const CopyClaim& claim,
                                     const ClaimOptions& options = {}) const;

  // Returns the claims that share keys with `prefix`, and of each only the upstream entries that
  // do. Needs only the right to read the prefix.
  Result<std::vector<CopyClaim>> ListCopyClaims(const std::string& prefix,
                                                const ClaimOptions& options = {}) const;

  // Makes a prefix a standby, which only clients with its Options::copy_id may write, or promotes
  // it. Returns a revision, which a node enforces once NodeLoad::standby_revision has reached it.
  // admin.proto has the rules.
  Result<uint32_t> SetStandby(const Standby& standby, const ClaimOptions& options = {}) const;

  // Returns the source's time up to which the standby has all changes, or 0 if it is not complete.
  // Its copy sets that time by `report`.
  Result<UnixMillis> StandbyProgress(const Standby& standby,
                                     std::optional<UnixMillis> report = std::nullopt,
                                     const ClaimOptions& options = {}) const;

  // The three calls below return the state of the standby after the call. Below feature level 11,
  // a cluster keeps only StandbyState::complete_at.
  Result<StandbyState> GetStandbyState(const Standby& standby,
                                       const ClaimOptions& options = {}) const;

  // Stores the report of the standby's copy, unless its `sequence` is not above the stored one, or
  // it begins an update during a pause. Its `is_paused` is ignored.
  Result<StandbyState> ReportStandbyState(const Standby& standby, const StandbyState& report,
                                          const ClaimOptions& options = {}) const;

  // Keeps the copy from beginning an update for `duration`, at most a minute, so that the standby
  // can be promoted or read between two updates. Zero ends the pause. Needs the right `admin`.
  Result<StandbyState> PauseStandbyCopy(const Standby& standby, Duration duration,
                                        const ClaimOptions& options = {}) const;

  // Has each replica of `partition`, which may be kSystemPartition, verify its files and read its
  // keys at the same log entry, and compares them. Returns within about a second: repeat the call
  // until the result is `done`. A further call begins anew. `run` is a random number, the same for
  // all partitions, for which a node verifies each file once.
  Result<Verification> VerifyPartition(PartitionId partition, uint64_t run,
                                       CallOptions options = {}) const;

  // Returns what the answering node enforces, also without a majority. Both calls need mutual TLS.
  Result<NodeAccess> GetAccess(CallOptions options = {}) const;

  // Replaces the policy if it is still at `if_revision`, and returns its revision. A node enforces
  // it once NodeLoad::access_revision has reached that. JOB_CONFLICT: somebody else was faster.
  // UNSAFE_CHANGE: the caller would lose the right `admin`. After a timeout or NO_MAJORITY, the
  // change may still take effect.
  Result<uint32_t> SetAccess(const config::AccessPolicy& policy, uint32_t if_revision,
                             CallOptions options = {}) const;

  // Keeps `node` from being removed automatically for `duration` from now on, at most 30 days. Zero
  // ends its maintenance. JOB_CONFLICT: it is already being removed.
  Result<std::monostate> SetMaintenance(const std::string& node, Duration duration,
                                        CallOptions options = {}) const;

  // Makes a node, or the nodes of a zone, own all partitions of which they have a replica. An empty
  // preference spreads the owners evenly. They move in the background.
  Result<std::monostate> SetPreference(const OwnerPreference& preference,
                                       CallOptions options = {}) const;

  // Is refused like SetPreference(), but changes nothing.
  Result<std::monostate> ValidatePreference(const OwnerPreference& preference,
                                            CallOptions options = {}) const;

 private:
  std::shared_ptr<Core> core_;
};

}  // namespace kvd::client

// Messages between nodes that create and remove replicas and change the members of groups.
//
// A group's leader sends Create to a learner that answered NotHere. The receiver makes an empty
// replica durable, which then responds. No other message creates a replica. A replica that has lost
// contact with its group, perhaps because it was removed while offline, sends an Inquiry to every
// peer. Only a Removal from the group's leader removes a replica.
//
// Group leaders report to the system group's leader, which requests membership changes (steps). Any
// message may be lost: reports repeat, and a step missing from the next report is sent again.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/liveness_reports.h"
#include "server/node/core/replica_check.h"
#include "server/raft/configuration.h"
#include "server/topology/messages.h"
#include "server/topology/reports.h"

namespace kvd::node {

// The replica to which a Raft message was addressed does not exist on this node. `gone`: it was
// removed, or is older than the local replica, and will never exist here again.
struct NotHere {
  GroupId group;
  ReplicaId replica;
  bool gone = false;

  friend bool operator==(const NotHere&, const NotHere&) = default;
};

struct Create {
  GroupId group;
  ReplicaId replica;
  raft::Configuration initial;  // The group's first configuration.

  friend bool operator==(const Create&, const Create&) = default;
};

// Asks whether `replica` is still a member of `group`.
struct Inquiry {
  GroupId group;
  ReplicaId replica;

  friend bool operator==(const Inquiry&, const Inquiry&) = default;
};

// A leader's notice that `replica` is not a member as of the committed entry (`term`, `index`). A
// replica whose log goes beyond that entry ignores the notice: the leader may be stale, and unaware
// that the replica was added later.
struct Removal {
  GroupId group;
  ReplicaId replica;
  Index index = 0;
  Term term = 0;

  friend bool operator==(const Removal&, const Removal&) = default;
};

using topology::GroupReport;
using topology::MemberProgress;
using topology::Step;

enum class StepRefused : uint8_t {
  kNotLeader,           // The node does not lead the group in the step's term.
  kOtherConfiguration,  // Step::if_index is not the index of the current configuration.
  kChangeInProgress,
  kTransferring,
  kHandingOver,  // The leader is to be removed and transfers leadership. Retry at the new one.
  kNotReady,     // The leader has committed no entry of its term yet.
  kNotCaughtUp,  // A future voter lags or is damaged, or the live voters are not a majority.
  kMalformed,    // No voters, a replica or node listed twice, or a voter listed as a learner.
  kOldEpoch,     // The requester has an older topology than the leader.
};
struct StepTaken {
  Index index = 0;  // The log index of the new configuration, which is not committed yet.

  friend bool operator==(const StepTaken&, const StepTaken&) = default;
};
using StepResult = std::variant<StepTaken, StepRefused>;

// A leader's reply to the membership change (Step) identified by `term` and `if_index`.
struct StepAnswer {
  PartitionId partition;
  Term term = 0;
  Index if_index = 0;
  StepResult result;

  friend bool operator==(const StepAnswer&, const StepAnswer&) = default;
};

// The system group leader's response to a node that introduced itself to a member. Without a
// refusal, the node is a member or will be admitted.
struct JoinAnswer {
  Uuid node;
  std::optional<Refusal> refusal = {};

  friend bool operator==(const JoinAnswer&, const JoinAnswer&) = default;
};

// Tells the receiver that its disk has lost writes: in the run `incarnation`, its log holds only
// `held` write batches, although it had earlier reported `heard` batches as durable.
struct ForgottenLog {
  Incarnation incarnation;
  uint64_t held = 0;
  uint64_t heard = 0;

  friend bool operator==(const ForgottenLog&, const ForgottenLog&) = default;
};

// The membership messages that are pending for one peer.
struct Membership {
  std::vector<NotHere> not_here = {};
  std::vector<Create> creates = {};
  std::vector<Inquiry> inquiries = {};
  std::vector<Removal> removals = {};
  std::vector<GroupReport> reports = {};
  std::vector<Step> steps = {};
  std::vector<StepAnswer> step_answers = {};

  // If set, the system group's leader requests a liveness report and the reports of the groups that
  // the receiver leads. The value is that leader's term.
  std::optional<Term> poll = {};
  std::string halted = {};  // Sent with `poll`: why the leader has halted a node's removal.
  std::optional<LivenessReport> liveness_report = {};

  // A node whose topology is out of date sets `topology_wanted`. The reply carries `topology`.
  bool topology_wanted = false;
  std::string topology = {};

  // `announced` relays to the system group's leader the nodes that ask to join or have moved.
  // `join_answers` carries that leader's responses back.
  std::vector<topology::NodeCard> announced = {};
  std::vector<JoinAnswer> join_answers = {};

  // Set if the sender has seen a run (incarnation) of the receiver that supersedes the current run.
  // This means that the receiver's disk was rolled back or copied.
  std::optional<Incarnation> superseded_by = {};
  std::optional<ForgottenLog> forgotten = {};

  std::vector<CheckOrder> check_orders = {};
  std::vector<CheckReport> check_reports = {};
  std::optional<RenewalRequest> renewal = {};

  [[nodiscard]] bool empty() const {
    return not_here.empty() && creates.empty() && inquiries.empty() && removals.empty() &&
           reports.empty() && steps.empty() && step_answers.empty() && !poll && !liveness_report &&
           !topology_wanted && topology.empty() && announced.empty() && join_answers.empty() &&
           !superseded_by && !forgotten && check_orders.empty() && check_reports.empty() &&
           !renewal;
  }

  friend bool operator==(const Membership&, const Membership&) = default;
};

}  // namespace kvd::node

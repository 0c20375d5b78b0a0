// The work of the system group's leader: it reads the stored topology, decides commands one at a
// time, and drives the cluster to the desired state (topology/reconciler.h).
//
// The group stores the newest topology as one value, and each write is conditional on the previous
// version. Only the leader computes a change; followers just store the result. Replicas therefore
// agree even if they run different kvd releases. A new leader starts with a linearizable read. From
// then on, only its own writes change the topology.
//
// All other state, such as the members' reports and the nodes waiting to join, is valid for one
// term. A new leader collects it again.
//
// Pure. Threading: confined to the node.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/log.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/cluster/admin_requests.h"
#include "server/node/cluster/transfer_budget.h"
#include "server/node/core/liveness_reports.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/core/settings.h"
#include "server/topology/command.h"
#include "server/topology/decision.h"
#include "server/topology/reconciler.h"
#include "server/topology/reports.h"
#include "server/topology/silence.h"
#include "server/topology/topology.h"

namespace kvd::node {

class SystemGroup {
 public:
  using Options = SystemGroupOptions;

  struct Write {
    std::string record;
    Version if_version = 0;  // The expected version of kTopologyKey; 0: it must not exist.
    uint64_t number = 0;     // Identifies the request. Reads and writes share one sequence.
  };

  struct Effects {
    std::optional<uint64_t> read;  // Read kTopologyKey, then call OnRead() with this request id.
    std::optional<Write> write;    // Write this topology record, then call OnWritten().
    std::optional<topology::Topology> decided;   // The topology that is in effect from now on.
    std::optional<Term> poll;                    // Ask every member for a liveness report.
    std::vector<std::pair<NodeId, Step>> steps;  // Membership changes, each for a group's leader.
    std::vector<std::pair<Uuid, std::optional<Refusal>>> join_answers;  // To joining nodes.
    AdminRequests::Answers told;                                        // Responses to operators.
    std::vector<LogLine> log;
  };

  explicit SystemGroup(Options options)
      : options_(options), admin_(options.bytes_per_second), budget_(options.bytes_per_second) {}

  // Call when this node starts to serve as the group's leader, and when it stops leading.
  void OnLeading(Term term);
  void OnDeposed();

  // Delivers the result of reading kTopologyKey; ignored unless `number` is the latest request id.
  // `result` is Found, Absent or an error. If it is Absent, the cluster has not changed since it
  // was founded, and this node's topology `own` is current.
  void OnRead(uint64_t number, const Result& result, const topology::Topology& own, Instant now);

  // Delivers the result of Effects::write; ignored unless `number` is the latest request id.
  void OnWritten(uint64_t number, const Result& result, Instant now);

  // Why a pending change is held back, for operators. Empty if none is, or this node does not lead.
  [[nodiscard]] const std::string& halted() const { return halted_; }

  // Handles the response to a poll from a member, including this node.
  void OnLivenessReport(NodeId from, LivenessReport liveness_report,
                        std::vector<GroupReport> reports, Instant now);

  // Handles a node that introduced itself to a member, to join or to announce a new address.
  void OnAnnounced(const topology::NodeCard& card, Instant now);

  void OnRenewalRequest(NodeId from, const RenewalRequest& request);

  // Queues an operator's request. Effects::told will answer it once. REQUIRES: this node leads.
  void OnAsked(Ticket ticket, Administer asked, Instant now);

  // Decides pending changes and runs the reconciler. `silent`: the members this node cannot reach.
  // `time`: the cluster's time, by which maintenance ends; 0: not known.
  void Advance(const std::set<NodeId>& silent, UnixMillis time, Instant now,
               const topology::Health& health = {});
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] Effects TakeEffects();

  [[nodiscard]] bool HasEffects() const;

  // The term in which this node leads; nullopt: it does not lead.
  [[nodiscard]] std::optional<Term> term() const { return term_; }

 private:
  struct Joiner {
    topology::NodeCard card;
    Instant since;
  };

  [[nodiscard]] std::optional<Refusal> WhyNotYet() const;
  void Follow(topology::Command command);

  [[nodiscard]] bool IsFoundingHeld(Instant now) const;
  [[nodiscard]] Duration LostAfter() const;
  [[nodiscard]] std::string WhyNothingIsDecided(const std::set<NodeId>& silent) const;
  [[nodiscard]] bool IsToBeReplaced(NodeId member) const;
  void Propose(topology::Topology next);
  [[nodiscard]] bool Decide(const topology::Command& command);
  [[nodiscard]] bool DecideJoin(Instant now);
  [[nodiscard]] bool DecideWhatIsDue(Instant now);
  void Pass(const std::set<NodeId>& silent, const topology::Health& health, Instant now);
  void AskFor(const Step& step, Instant now);
  [[nodiscard]] topology::Silences AgreedSilences(Instant now) const;
  [[nodiscard]] uint32_t CountReceivers() const;
  [[nodiscard]] AdminRequests::Known Known() const { return {*topology_, *reports_, pass_, time_}; }
  void NoteHalted(std::string why);
  void Say(LogLevel level, std::string message);

  const Options options_;
  std::optional<Term> term_;
  std::optional<topology::Topology> topology_;
  Version version_ = 0;  // The version of kTopologyKey; 0 until founding is complete.
  uint64_t number_ = 0;  // The request id of the latest read or write of kTopologyKey.
  std::optional<topology::Topology> writing_;  // The next topology, while it is being written.

  std::optional<topology::Reports> reports_;
  LivenessReports liveness_reports_;
  topology::Reconciliation pass_;  // The result of the reconciler's latest run.
  struct Asked {
    Term term = 0;
    Index if_index = 0;
    Instant at;
  };
  std::map<PartitionId, Asked> asked_;
  std::deque<Joiner> joiners_;
  std::deque<topology::Command> commands_;  // Address changes and replacements, not yet proposed.
  AdminRequests admin_;
  std::string halted_;
  TransferBudget budget_;
  UnixMillis time_ = 0;  // As of the latest Advance().
  Instant pass_at_ = Instant::max();
  Effects effects_;
};

}  // namespace kvd::node

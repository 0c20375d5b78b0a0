// What the leader of the system group does: it reads what the group holds, decides commands, one
// after the other, and leads the cluster to the desired state (topology/reconciler.h).
//
// The group holds one value, the record of the newest topology, each written on condition of the
// version before. So every change is decided once, by the leader that proposes it, and releases
// that would decide differently can share a group. Whoever leads begins with a linearizable read:
// from then on its copy is the newest there is, until it writes itself.
//
// Everything else here is of one term: reports, silences, joiners that called in. A new leader asks
// for them anew.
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
#include "server/topology/command.h"
#include "server/topology/decision.h"
#include "server/topology/reconciler.h"
#include "server/topology/reports.h"
#include "server/topology/silence.h"
#include "server/topology/topology.h"

namespace kvd::node {

// Under which the group holds the record of the newest topology.
inline constexpr std::string_view kTopologyKey = "topology";

class SystemGroup {
 public:
  struct Options {
    // Between two looks at the groups while something is to be done, and otherwise.
    Duration busy_every = std::chrono::milliseconds(100);
    Duration idle_every = std::chrono::seconds(5);

    // Nodes that ask to join within this time of one another join in one step.
    Duration join_window = std::chrono::milliseconds(500);

    // A step that nothing was heard of is asked for again.
    Duration repeat_after = std::chrono::milliseconds(500);

    // To each node that takes replicas over: how fast, and how many replicas at once.
    uint64_t bytes_per_second = 16U << 20U;
    uint32_t transfers = 2;

    topology::RemovalRules removal;

    // Off: changes are decided, and nobody carries them out.
    bool reconciles = true;
  };

  struct Write {
    std::string record;
    Version if_version = 0;  // 0: if there is none yet.
    uint64_t number = 0;     // Of this request: reads and writes are counted together.
  };

  // What it wants done.
  struct Effects {
    std::optional<uint64_t> read;                // What the group holds; then call OnRead().
    std::optional<Write> write;                  // Then call OnWritten().
    std::optional<topology::Topology> decided;   // Is in force from now on.
    std::optional<Term> poll;                    // Ask every member for a liveness report.
    std::vector<std::pair<NodeId, Step>> steps;  // For the leaders of groups.
    std::vector<std::pair<Uuid, std::optional<Refusal>>> join_answers;  // To joining nodes.
    AdminRequests::Answers told;                                        // To operators.
    std::vector<LogLine> log;
  };

  explicit SystemGroup(Options options)
      : options_(options), admin_(options.bytes_per_second), budget_(options.bytes_per_second) {}

  // This node leads the group in `term`, and serves; or leads it no more.
  void OnLeading(Term term);
  void OnDeposed();

  // What was read: Found, Absent (the cluster is as it was founded, `own`), or why not. `number`:
  // of the request; an answer to an older one is ignored.
  void OnRead(uint64_t number, const Result& result, const topology::Topology& own, Instant now);

  // What the write came to. Likewise.
  void OnWritten(uint64_t number, const Result& result, Instant now);

  // Why what is due is not done, for people; empty: nothing is in the way, or this node does not
  // lead.
  [[nodiscard]] const std::string& halted() const { return halted_; }

  // A member answers a poll, this node included.
  void OnLivenessReport(NodeId from, LivenessReport liveness_report,
                        std::vector<GroupReport> reports, Instant now);

  // A node introduced itself to a member: it asks to join, or is one at another address.
  void OnAnnounced(const topology::NodeCard& card, Instant now);

  // An operator asks (admin_requests.h): answered in Effects::told, once. REQUIRES: term().
  void OnAsked(Ticket ticket, Administer asked, Instant now);

  // Time passed. `silent`: members not heard from here now.
  void Advance(const std::set<NodeId>& silent, Instant now);
  [[nodiscard]] Instant NextWakeAt() const;

  [[nodiscard]] Effects TakeEffects();

  [[nodiscard]] bool HasEffects() const;

  // In which this node leads.
  [[nodiscard]] std::optional<Term> term() const { return term_; }

 private:
  // Who asked to join, in order of arrival.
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
  void Pass(const std::set<NodeId>& silent, Instant now);
  void AskFor(const Step& step, Instant now);
  [[nodiscard]] topology::Silences AgreedSilences(Instant now) const;
  [[nodiscard]] uint32_t CountReceivers() const;
  [[nodiscard]] AdminRequests::Known Known() const { return {*topology_, *reports_, pass_}; }
  void NoteHalted(std::string why);
  void Say(LogLevel level, std::string message);

  const Options options_;
  std::optional<Term> term_;
  std::optional<topology::Topology> topology_;
  Version version_ = 0;                        // Of its record; 0: not all founders hold it yet.
  uint64_t number_ = 0;                        // Of the newest request.
  std::optional<topology::Topology> writing_;  // The next one, on its way to the log.

  std::optional<topology::Reports> reports_;
  LivenessReports liveness_reports_;
  topology::Reconciliation pass_;  // The last one.
  struct Asked {
    Term term = 0;
    Index if_index = 0;
    Instant at;
  };
  std::map<PartitionId, Asked> asked_;
  std::deque<Joiner> joiners_;
  std::deque<topology::Command> commands_;  // That followed from announcements.
  AdminRequests admin_;
  std::string halted_;  // See halted().
  TransferBudget budget_;
  Instant pass_at_ = Instant::max();
  Effects effects_;
};

}  // namespace kvd::node

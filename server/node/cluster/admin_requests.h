// Serves the requests of operators on the leader of the system group: plans, jobs, groups and
// changes. Requests are answered in order. A request that changes the topology is answered when the
// change is written, and later requests wait for it.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/cluster/awaited_changes.h"
#include "server/node/cluster/job_watch.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/topology/reconciler.h"
#include "server/topology/reports.h"
#include "server/topology/topology.h"

namespace kvd::node {

class AdminRequests {
 public:
  // The cluster state known to the system group's leader, from which requests are answered.
  struct Known {
    const topology::Topology& topology;
    const topology::Reports& reports;
    const topology::Reconciliation& pass;  // The result of the reconciler's latest run.
    UnixMillis time = 0;                   // The cluster's time; 0: not known.
  };

  // The result of each request. nullopt: this node no longer leads, so the request must be retried.
  using Answers = std::vector<std::pair<Ticket, std::optional<Result>>>;

  // `bytes_per_second`: the transfer rate per receiving node, for the time estimates of plans.
  explicit AdminRequests(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Queues a request. Returns true if the request needs fresh group reports: the caller must poll.
  [[nodiscard]] bool Add(Ticket ticket, Administer asked, Instant now);

  // Answers the requests that are due. `silent`: the members that this node cannot reach.
  // `undecidable`: why no change is possible yet, or nullopt. If a request produces a new topology,
  // returns it: write it, then call OnWritten() or OnNotWritten().
  [[nodiscard]] std::optional<topology::Topology> Answer(
      const Known& known, const std::set<NodeId>& silent,
      const std::optional<std::string>& undecidable, Instant now);

  // OnWritten(): `known` holds the written topology. OnNotWritten(): the write failed or its
  // outcome is unknown, so the request is decided again.
  void OnWritten(const Known& known, Instant now);
  void OnNotWritten();

  // Answers all pending requests with nullopt, so that they are retried at the next leader.
  void OnDeposed();

  void WatchJobs(const Known& known, Instant now);

  // The new node `card` has just contacted the cluster. If an operator asked for it to replace a
  // member, returns the command that starts the replacement. If nullopt, the node simply joins.
  [[nodiscard]] std::optional<topology::StartReplace> ReplacementBy(
      const topology::NodeCard& card, const topology::Topology& topology, Instant now);

  [[nodiscard]] Instant NextWakeAt() const {
    return asks_.empty() ? Instant::max() : asks_.front().due;
  }
  [[nodiscard]] bool HasAnswers() const { return !answers_.empty(); }
  [[nodiscard]] Answers TakeAnswers() { return std::exchange(answers_, {}); }

 private:
  struct Ask {
    Ticket ticket;
    Administer asked;
    Instant due;
  };

  // The request whose change is being written, and the job that it is about.
  struct Deciding {
    Ask ask;
    topology::JobId job;
  };

  // The response to a request, or the new topology that the request produces.
  using Outcome = std::variant<Result, topology::Topology>;

  [[nodiscard]] Outcome Decide(const Administer& asked, const Known& known,
                               const std::set<NodeId>& silent,
                               const std::optional<std::string>& undecidable, Instant now);
  [[nodiscard]] Result List(const ListJobs& list, const Known& known, Instant now);
  [[nodiscard]] Result MakePlan(const Change& change, const Known& known,
                                const std::set<NodeId>& silent) const;
  [[nodiscard]] Outcome Start(const StartChange& start, const Known& known,
                              const std::set<NodeId>& silent, Instant now);
  [[nodiscard]] Outcome Abort(const AbortJob& abort, const Known& known, Instant now);
  [[nodiscard]] JobView View(const topology::Job& job, const Known& known, Instant now) const;
  [[nodiscard]] Result OnlyJob(const topology::Job& job, const Known& known, Instant now) const;

  const uint64_t bytes_per_second_;
  std::deque<Ask> asks_;
  std::optional<Deciding> deciding_;
  AwaitedChanges awaited_;
  JobWatch watch_;
  Answers answers_;
};

}  // namespace kvd::node

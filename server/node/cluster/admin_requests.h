// What operators ask of the cluster, as the leader of the system group answers it: plans, jobs,
// groups, and changes. Requests are answered in order. One that changes the topology is answered
// when the change is written, and those behind it wait.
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
  // What the leader knows.
  struct Known {
    const topology::Topology& topology;
    const topology::Reports& reports;
    const topology::Reconciliation& pass;  // The last one.
  };

  // nullopt: this node leads no more, ask again.
  using Answers = std::vector<std::pair<Ticket, std::optional<Result>>>;

  // `bytes_per_second`: to each node that takes replicas over, for plans.
  explicit AdminRequests(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Whether new reports of the groups should be asked for: the request waits a moment for them.
  [[nodiscard]] bool Add(Ticket ticket, Administer asked, Instant now);

  // Answers the requests that are due. `silent`: members not heard from here now. `undecidable`:
  // why nothing can be changed yet; nullopt: it can. Returns the topology that a request makes:
  // write it, then call OnWritten() or OnNotWritten().
  [[nodiscard]] std::optional<topology::Topology> Answer(
      const Known& known, const std::set<NodeId>& silent,
      const std::optional<std::string>& undecidable, Instant now);

  // A topology was written, which `known` has; or it is not known whether it was: the request is
  // decided again.
  void OnWritten(const Known& known, Instant now);
  void OnNotWritten();

  // This node leads the system group no more: whoever leads next is asked again.
  void OnDeposed();

  // Looks at the progress of the jobs, to tell how fast they are.
  void WatchJobs(const Known& known, Instant now);

  // The change that an operator asked for and that begins now that a node which is no member has
  // called in; nullopt: the node just joins.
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

  // What a request comes to: its answer, or the topology that it makes.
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

// Serves VerifyPartition at the leader of the system group. It has the desired replicas read their
// state at one log entry, and compares their digests. It makes progress only while it is called.
//
// Pure. Threading: confined to the first shard.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/node/peers/peers.h"
#include "server/node/repair/replica_checks.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/request_router.h"

namespace kvd::node {

class Verifier final : public Executor {
 public:
  Verifier(const Context& context, const std::optional<Peers>& peers, ReplicaChecks& checks,
           RequestRouter& router)
      : context_(context), peers_(peers), checks_(checks), router_(router) {}

  void Execute(Ticket ticket, Request& request) override;
  void OnReport(NodeId from, const CheckReport& report);

  [[nodiscard]] bool is_idle() const { return comparisons_.empty(); }
  void Advance();
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  struct Comparison {
    CheckOrder order;
    Instant progress_at;  // When it began, or a replica last said that it reads.
    std::map<NodeId, CheckReport> reports = {};
    std::vector<Ticket> callers = {};
    Instant answer_at = Instant::max();
    std::optional<Instant> outvoted_at = {};  // When a replica was first told that it differs.
  };

  void AskAll(const Comparison& comparison);
  [[nodiscard]] Verification::State StateOf(NodeId node, const Comparison& comparison) const;
  [[nodiscard]] bool IsComplete(const Comparison& comparison) const;

  // Tells `node` that its replica differs, unless its mark is stored. Returns whether to wait for
  // that.
  [[nodiscard]] bool Outvote(NodeId node, Comparison& comparison);

  // Answers the callers, and returns whether the answer is final.
  [[nodiscard]] bool Answer(Comparison& comparison);

  const Context& context_;
  const std::optional<Peers>& peers_;  // nullopt until the cluster is founded.
  ReplicaChecks& checks_;
  RequestRouter& router_;
  std::map<VerifyPartition, Comparison> comparisons_;
};

}  // namespace kvd::node

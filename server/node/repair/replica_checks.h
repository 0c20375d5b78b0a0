// Carries out CheckOrders for this shard's replicas, one at a time, and reports to the first shard
// of the node that asked. A check that nobody has asked about for a while is forgotten.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "common/clock.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/replicas/damage.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class ReplicaChecks {
 public:
  static constexpr Duration kKeptFor = std::chrono::seconds(30);

  ReplicaChecks(const Context& context, Effects& effects, PeerOutbox& outbox,
                std::optional<Replicas>& replicas, Damage& damage)
      : context_(context),
        effects_(effects),
        outbox_(outbox),
        replicas_(replicas),
        damage_(damage) {}

  // Sends an order to any node, also this one.
  void Send(NodeId to, const CheckOrder& order);

  // `epoch`: of the sender's topology. REQUIRES: the order is not of the kind kOutvoted.
  void OnOrder(NodeId from, Epoch epoch, const CheckOrder& order);

  void OnApplied(PartitionId partition, const partition::CheckedState& state);
  void OnChecked(const CheckResult& result);
  void ForgetOld();

 private:
  struct Entry {
    CheckJob job;
    CheckReport report;
    std::optional<NodeId> asker = {};
    Instant until = {};
    Term proposed_in = 0;
    bool has_state = false;  // It can be read.
    bool is_started = false;
  };

  [[nodiscard]] Entry& EntryOf(PartitionId partition, uint64_t id);
  [[nodiscard]] bool CanBeReliedOn(const LocalReplica& replica) const;
  void ReachCheck(const CheckOrder& order, Entry& entry);
  void Report(const Entry& entry);
  void StartNext();

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  Damage& damage_;
  std::map<std::pair<PartitionId, uint64_t>, Entry> entries_;
  bool is_reading_ = false;
};

}  // namespace kvd::node

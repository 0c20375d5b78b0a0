// A token bucket for replica transfers, refilled at a fixed byte rate for each receiving node. It
// saves up at most one second of budget. A transfer may overspend it, which delays later ones.
//
// A transfer is charged when its learner appears in a report, so a step that is lost, refused or
// repeated costs nothing.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "common/clock.h"
#include "server/topology/reports.h"

namespace kvd::node {

class TransferBudget {
 public:
  explicit TransferBudget(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // How many bytes may start to be transferred now, to all nodes together. REQUIRES: receivers > 0.
  [[nodiscard]] uint64_t At(Instant now, uint32_t receivers);

  // Notes the learners that `step` would add to the group of `report`.
  void Expect(const topology::Step& step, const topology::GroupReport& report);

  // Charges the expected learners that have appeared. Cancels the debt for a learner that was
  // dropped, or whose node is `silent`.
  void Account(const topology::Reports& reports, const std::set<NodeId>& silent);

 private:
  using Learner = std::pair<PartitionId, ReplicaId>;

  uint64_t bytes_per_second_;
  std::set<Learner> expected_;
  std::map<Learner, int64_t> charged_;  // By running transfer.
  int64_t left_ = 0;
  Instant counted_at_ = Instant::min();
};

}  // namespace kvd::node

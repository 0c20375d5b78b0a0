// Decides how far the logs of a shard are truncated. A replica retains the entries that another
// member lacks while they are cheaper than a snapshot, or while a transfer has pinned them. All
// retained logs share a budget. README.md in this folder has the rules.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class LogRetention {
 public:
  LogRetention(uint64_t small_log_bytes, const Context& context, Effects& effects,
               std::optional<Replicas>& replicas)
      : small_log_bytes_(small_log_bytes),
        context_(context),
        effects_(effects),
        replicas_(replicas) {}

  // Sets the budget of the whole node.
  void SetBudget(uint64_t bytes);

  void OnFlushed(const Flushed& flushed);

  // Drops all entries that the replica itself does not need, because one of them cannot be read.
  void OnDamagedLog(PartitionId partition);

  // Enforces the budget, once for all the reports of a flush.
  [[nodiscard]] bool HasWork() const { return has_work_; }
  void Settle();

  [[nodiscard]] uint64_t retained_bytes() const { return retained_bytes_; }
  void AddTo(Counts& counts) const { counts.retained_log_bytes = retained_bytes_; }

 private:
  enum class Pins : uint8_t { kKeep, kBreak };

  [[nodiscard]] uint64_t ReleaseOverBudget();
  [[nodiscard]] bool IsWorthRetaining(const LocalReplica& replica) const;
  [[nodiscard]] std::vector<const LocalReplica*> CheapestFirst() const;

  // These return whether any entry was dropped.
  bool Release(const LocalReplica& replica, Index limit, Pins pins);
  bool Truncate(const LocalReplica& replica, Index through);

  const uint64_t small_log_bytes_;
  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  uint64_t budget_ = 0;
  uint64_t retained_bytes_ = 0;  // As of the last Settle().
  bool has_work_ = false;
};

}  // namespace kvd::node

// Has each shard of this node confirm its own partitions (shard_confirmer.h), and merges the
// answers. This shard may then read the partitions of all, because they are in one store.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/clock.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/scan_work.h"
#include "server/node/scan/shard_confirmer.h"

namespace kvd::node {

class NodeConfirmer {
 public:
  NodeConfirmer(const Context& context, Effects& effects, ShardConfirmer& own)
      : context_(context),
        effects_(effects),
        own_(own),
        next_number_(context.shard.NumberAbove(0)) {}

  // Both return the number of the Confirmation that will result, which is not 0. The first confirms
  // all partitions at their present read indexes. REQUIRES: `commits` ascend, and are not empty.
  [[nodiscard]] uint64_t ConfirmAll();
  [[nodiscard]] uint64_t Confirm(const std::vector<Commit>& commits);

  void OnAnswer(Confirmation answer);

  // As in ShardConfirmer, whose work they include. Settle() returns what has been completed.
  [[nodiscard]] std::vector<Confirmation> Settle();
  [[nodiscard]] bool HasWork() const { return !done_.empty() || own_.HasWork(); }
  [[nodiscard]] Instant NextWakeAt() const { return own_.NextWakeAt(); }

 private:
  struct Pending {
    uint32_t shards = 0;  // That have not answered.
    Confirmation merged = {};
  };

  void Order(uint32_t shard, ConfirmOrder order);

  const Context& context_;
  Effects& effects_;
  ShardConfirmer& own_;

  std::map<uint64_t, Pending> pending_;
  std::vector<Confirmation> done_;
  uint64_t next_number_;
};

}  // namespace kvd::node

// Sees the committed transactions of the homes that are owned here to their end: it repeats Finish
// until each partition has applied it, and then has the record deleted. It works from the records
// alone, so a new owner goes on where the last one stopped.
//
// Pure. Threading: confined to the node.
#pragma once

#include <map>
#include <vector>

#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class Finisher {
 public:
  explicit Finisher(const ShardParts& shard) : shard_(shard) {}

  // Begins with a record, or repeats its errands if that is due.
  void Pursue(const partition::Record& record);

  // The records that the home's next Decide should delete.
  [[nodiscard]] std::vector<Attempt> TakeFinished(PartitionId home);

  // Pursues all records, and deletes those that no Decide has taken along.
  void Tick();
  [[nodiscard]] bool empty() const { return records_.empty(); }

 private:
  struct Progress {
    std::vector<partition::Vote> unfinished;
    Instant again_at = Instant::min();  // When to repeat the errands, or to propose a Forget.
    bool is_taken = false;
  };

  void OnFinished(const Attempt& attempt, PartitionId partition);
  void ForgetOverdue(PartitionId home);

  const ShardParts& shard_;
  std::map<Attempt, Progress> records_;
};

}  // namespace kvd::node

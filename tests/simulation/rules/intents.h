// The intents that the logs of all partitions have made, by rules of the simulator's own. A
// transaction must end the same way in all its partitions, and locked keys must stay as they are.
//
// Pure. Threading: one world, one thread.
#pragma once

#include <limits>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/key_range.h"
#include "common/types.h"
#include "server/partition/operation.h"
#include "server/partition/phase.h"

namespace kvd::simulation {

class Intents {
 public:
  struct Intent {
    partition::Attempt attempt;
    partition::Mutation items;
    Index vote = 0;
    Index finished = std::numeric_limits<Index>::max();  // The entry that has removed it.
    bool is_committed = false;                           // A Decide has named its vote.
    UnixMillis committed_at = 0;                         // The true time of that.

    // Appends outside the home, which only Rule::kAppliedAtFinish prepares. They lock nothing.
    partition::Mutation late_appends = {};
  };

  void Add(PartitionId partition, Intent intent) { all_[partition].push_back(std::move(intent)); }

  // Also those that have ended.
  [[nodiscard]] std::span<const Intent> Of(PartitionId partition) const {
    const auto found = all_.find(partition);
    return found != all_.end() ? std::span(found->second) : std::span<const Intent>();
  }

  // nullptr if the attempt has no open intent there.
  [[nodiscard]] Intent* Find(PartitionId partition, const partition::Attempt& attempt);

  [[nodiscard]] bool Locks(PartitionId partition, const std::string& key) const;

  // The vote of the committed intent that has yet to write `key`; 0 if there is none.
  [[nodiscard]] Index OwedTo(PartitionId partition, const std::string& key) const;

  // Whether an open intent writes a key of `mutation`, or checks one that it writes.
  [[nodiscard]] bool Conflicts(PartitionId partition, const partition::Mutation& mutation) const;

  // Whether an intent that writes a key of `range` was open behind entry `index`.
  [[nodiscard]] bool WasWriting(PartitionId partition, const KeyRange& range, Index index) const;

 private:
  template <typename Fits>
  [[nodiscard]] bool HasItem(PartitionId partition, Index index, const Fits& fits) const;

  std::map<PartitionId, std::vector<Intent>> all_;
};

}  // namespace kvd::simulation

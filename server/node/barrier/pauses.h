// An owner's part in cuts. It proposes a Mark, and then nothing until it is told to resume or the
// pause lapses. The pause was unbroken if the Mark is still the last entry of the log.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "server/node/requests/shard_parts.h"
#include "server/partition/state_machines.h"

namespace kvd::node {

class Pauses {
 public:
  // A partition takes part in one cut in this time, so that cuts cannot keep writes waiting.
  // After a cancelled one it waits less. Otherwise partitions that are out of step would stay so,
  // and refuse every cut in turn.
  static constexpr Duration kCutEvery = std::chrono::seconds(5);
  static constexpr Duration kRetryEvery = std::chrono::milliseconds(500);

  explicit Pauses(const ShardParts& shard) : shard_(shard) {}

  // REQUIRES, for both: the request is such an errand, and this node reigns over its partition.
  void OnMark(Ticket ticket, const Request& request);
  void OnResume(Ticket ticket, const Request& request);

  // The index of the last Mark that was proposed here in this term; 0 if none was.
  [[nodiscard]] Index LastMark(PartitionId partition) const {
    const auto pause = last_.find(partition);
    return pause != last_.end() ? pause->second.grant.number : 0;
  }

  // Call when a Mark was applied, and the LockTable has followed.
  void OnMarkApplied(PartitionId partition, const partition::CutState& state);
  void OnOwnershipLost(PartitionId partition);

 private:
  struct Pause {
    uint64_t cut = 0;
    Grant grant = {};
    Instant next_cut_at = Instant::min();
    std::optional<Ticket> ticket = {};  // Set until the Mark is applied.
  };

  [[nodiscard]] bool IsUnbroken(PartitionId partition, const Grant& grant) const;
  void End(PartitionId partition, Pause& pause);

  const ShardParts& shard_;
  std::map<PartitionId, Pause> last_;
};

}  // namespace kvd::node

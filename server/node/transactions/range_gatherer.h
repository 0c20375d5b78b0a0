// Finds one moment of some ranges, for snapshots, range checks and atomic watches. It has all their
// partitions hold the ranges, and then releases them. If no hold was broken, each partition stood
// as it answered between the last grant and the first Release. Otherwise a new round begins.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/node/transactions/shard_parts.h"

namespace kvd::node {

class RangeGatherer {
 public:
  struct Order {
    HoldPurpose purpose = HoldPurpose::kSnapshot;
    std::vector<RangeCheck> ranges;
    Instant deadline;
    Age age = {};                              // Unset: a new one.
    Attempt attempt = {};                      // As in RangeHold.
    std::vector<PartitionId> partitions = {};  // Empty: all that may have keys in the ranges.
  };
  struct Moment {
    std::map<PartitionId, Held> partitions = {};
    uint64_t snapshot = 0;                         // The id under which the states are kept.
    std::optional<std::string> failed_start = {};  // Of the first range that is not as expected.
  };
  using Outcome = std::variant<Moment, Refusal>;
  using Done = std::function<void(Outcome)>;

  explicit RangeGatherer(const ShardParts& shard) : shard_(shard) {}

  // Returns a number for Cancel(). Without that, `done` is called once, and never from within this
  // call. REQUIRES: one of the ranges is not empty.
  uint64_t Begin(Order order, Done done);

  // Ends the holds. A no-op if the gathering has ended.
  void Cancel(uint64_t number);

 private:
  struct Gathering {
    Order order;
    Done done;
    std::vector<PartitionId> partitions;
    Moment moment = {};
    uint32_t rounds = 0;
    size_t in_flight = 0;
    bool is_releasing = false;
    bool is_broken = false;
  };

  void HoldAll(uint64_t number, Gathering& gathering);
  void ReleaseAll(uint64_t number, Gathering& gathering);
  void Send(uint64_t number, Gathering& gathering, Errand errand);
  void OnReply(uint64_t number, PartitionId partition, ErrandReply&& reply);
  void EndRound(uint64_t number, Gathering& gathering);
  void Fail(uint64_t number, Refusal refusal);
  void DropStates(const Gathering& gathering);

  const ShardParts& shard_;
  std::map<uint64_t, Gathering> gatherings_;
  uint64_t last_number_ = 0;
};

}  // namespace kvd::node

// Guesses which node owns a key, from the rings and responses seen so far. If the guess is wrong,
// the contacted node forwards the operation.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/engine/events.h"
#include "common/key_placement.h"
#include "common/types.h"

namespace kvd::client {

class Routes {
 public:
  // `nodes` has the index of each node of the ring, or kNoNode if the client may not dial it.
  void Learn(const Ring& ring, const std::vector<NodeIndex>& nodes);

  // Records that `owner` owns the partition. Returns its index, or nullopt if the last ring lists
  // no such node.
  std::optional<NodeIndex> Learn(PartitionId partition, std::string_view owner);

  // The node that owns the key's partition, or kNoNode if it is unknown.
  [[nodiscard]] NodeIndex OwnerOf(std::string_view key) const;

 private:
  struct Member {
    std::string name;
    NodeIndex index = kNoNode;
  };

  KeyPlacement placement_;
  std::vector<Member> members_;
  std::vector<uint32_t> owners_;  // For each partition, the position of its owner in `members_`.
};

}  // namespace kvd::client

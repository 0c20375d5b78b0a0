// Guesses which node owns a key, from the rings and responses seen so far. If the guess is wrong,
// the contacted node forwards the operation.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "common/key_placement.h"
#include "common/types.h"

namespace kvd::client {

class Routes {
 public:
  void Learn(const Ring& ring);

  // Records that `owner` owns the partition. Returns its address, or nullptr if the last ring
  // lists no such node.
  const std::string* Learn(PartitionId partition, std::string_view owner);

  // The address of the node that owns the key's partition, or nullptr if unknown. Valid until the
  // next Learn().
  [[nodiscard]] const std::string* AddressOf(std::string_view key) const;

  [[nodiscard]] bool empty() const { return owners_.empty(); }

  [[nodiscard]] std::vector<std::string> Addresses() const;

 private:
  KeyPlacement placement_;
  std::vector<RingNode> nodes_;
  std::vector<uint32_t> owners_;  // For each partition, the index of its owner in `nodes_`.
};

}  // namespace kvd::client

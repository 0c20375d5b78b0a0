// The parts of a node that can stall while the others work.
//
// Pure values.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvd::node {

enum class Stall : uint8_t {
  kLog,
  kApplier,
  kReader,
  kShard,  // Only peers notice this: they hear the other shards of the node.
};

// As kvd.v1.NodeLoad.stall_cause has it.
[[nodiscard]] constexpr std::string_view DescribeStall(Stall stall) {
  switch (stall) {
    case Stall::kLog:
      return "writes to its log take too long";
    case Stall::kApplier:
      return "applying writes to its data takes too long";
    case Stall::kReader:
      return "reads of its data take too long";
    case Stall::kShard:
      break;
  }
  return "one of its shards does not run";
}

}  // namespace kvd::node

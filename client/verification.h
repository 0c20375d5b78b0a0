// The result of Admin::VerifyPartition(): whether the replicas of a partition are intact and equal.
//
// Pure values. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvd::client {

struct Verification {
  enum class State : uint8_t {
    kReading,      // It is not compared yet.
    kEqual,        // It equals a majority, or all others that could be read.
    kDifferent,    // It differs from a majority, or the replicas differ and have none.
    kDamaged,      // It cannot be read completely.
    kMissing,      // It did not take part: it is behind, or the partition has no owner.
    kUnreachable,  // Its node did not answer.
    kUnknown,      // A state added by a newer release.
  };

  struct Replica {
    std::string node;
    State state = State::kUnknown;

    // What it has read: keys, expired ones too, and the size of keys and values.
    uint64_t keys = 0;
    uint64_t bytes = 0;

    // A file of the node is damaged, though perhaps in no block of this partition.
    bool damaged_files = false;
  };

  bool done = false;                // The states are final.
  std::vector<Replica> replicas{};  // Not empty if `done`.
};

}  // namespace kvd::client

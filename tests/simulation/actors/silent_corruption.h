// Changes a value in the store of its owner without breaking a checksum, and has that replica
// outvoted. From then on no get or scan may return the wrong value, also after the node has crashed
// and could own the partition again. At the end an operator gives the node an empty disk.
//
// Threading: one world, one thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tests/simulation/actors/bit_rot.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/surroundings.h"

namespace kvd::simulation {

class SilentCorruption {
 public:
  SilentCorruption(const Surroundings& around, const BitRot::Machines& machines, BitRot& rot)
      : around_(around), machines_(machines), rot_(rot) {}

  // `recover` waits until the cluster is healthy. REQUIRES: it is healthy.
  void Run(const std::function<void()>& recover);

 private:
  [[nodiscard]] Machine& CorruptOwner();
  void Outvote(Machine& victim);
  void ReadFor(Duration time);
  void ExpectRightValue(Machine& asked, const node::Operation& read);

  // Waits for the answer; nullopt if the machine does not run or the run has failed.
  std::optional<node::Result> Call(Machine& asked, const node::Operation& operation);
  void Retry(const std::string& failure, const std::function<bool()>& attempt);

  const Surroundings& around_;
  const BitRot::Machines& machines_;
  BitRot& rot_;
  PartitionId partition_;
};

}  // namespace kvd::simulation

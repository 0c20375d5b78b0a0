// The states of a Round. It leaves kExecuting to wait for exactly one callback, and returns to
// kExecuting in that callback.
//
// Pure values.
#pragma once

#include <cstdint>
#include <ostream>

namespace kvd::resp {

enum class RoundPhase : uint8_t {
  kExecuting,      // The port's thread runs a pass, or decides on the next step.
  kReading,        // A read of keys is in flight.
  kOnWorker,       // The worker thread owns the key table and the attempt's pass.
  kFetchingPages,  // The page reader fills the key table.
  kStaging,        // Pages go ahead into drafts. No client can see them.
  kCommitting,     // The commit is in flight. Only here can the outcome become unknown.
  kBackingOff,     // There is no attempt. The round waits for a timer or for memory.
  kForbidden,      // A task has lost its rights, and the round ends in the port's next turn.
  kDone,           // The tasks may be gone.
};

std::ostream& operator<<(std::ostream& out, RoundPhase phase);

}  // namespace kvd::resp

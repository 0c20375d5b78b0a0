// Switches that each break one rule of the port, to prove that the simulator notices.
//
// Pure. In kvd, IsBroken() is always false (rules.cc). The simulator links a definition of its own.
#pragma once

#include <cstdint>

namespace kvd::resp {

enum class PortRule : uint8_t {
  kSameStamp,         // All commits give their pages one stamp, so an outdated page looks current.
  kSkipValidation,    // A round that only reads answers from reads of different moments.
  kSkipPutBack,       // An element whose reply cannot be sent is dropped.
  kForgetCommit,      // A commit is not settled once its clients have got UNKNOWN.
  kRepeatUnderNewId,  // A repeated commit is a new request.
};

[[nodiscard]] bool IsBroken(PortRule rule);

}  // namespace kvd::resp

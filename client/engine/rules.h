// Switches that each break one rule of the engine, to prove that the simulator detects that.
//
// In the library, IsBroken() is constant false and the compiler removes the branches. Only a test
// that compiles this folder with KVD_ENGINE_BREAKABLE can break a rule, by adding it to `broken`.
#pragma once

#include <cstdint>
#ifdef KVD_ENGINE_BREAKABLE
#include <set>
#endif

namespace kvd::client {

enum class EngineRule : uint8_t {
  kEndedWritesAreNotSent,  // An attempt that ends is taken out of its stream's queue.
  kLateRefusalsCount,      // A refusal avoids its node, also if its attempt has already ended.
};

#ifdef KVD_ENGINE_BREAKABLE
inline std::set<EngineRule> broken;
inline bool IsBroken(EngineRule rule) {
  return broken.contains(rule);
}
#else
constexpr bool IsBroken(EngineRule /*rule*/) {
  return false;
}
#endif

}  // namespace kvd::client

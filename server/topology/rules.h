// Lets tests break a safety rule of topology changes on purpose, to prove that they would notice.
//
// In kvd itself IsBroken() is constant false, so the branches are compiled out. Only a test that
// compiles this module with KVD_TOPOLOGY_BREAKABLE can break a rule, by adding it to `broken`.
#pragma once

#include <cstdint>
#ifdef KVD_TOPOLOGY_BREAKABLE
#include <set>
#endif

namespace kvd::topology {

enum class TopologyRule : uint8_t {
  kRemoveWhoCounts,  // A node is removed although groups still count on its replicas.
  kTrustWhoLives,    // A voter is removed whatever the state of those that stay.
};

#ifdef KVD_TOPOLOGY_BREAKABLE
inline std::set<TopologyRule> broken;
inline bool IsBroken(TopologyRule rule) {
  return broken.contains(rule);
}
#else
constexpr bool IsBroken(TopologyRule /*rule*/) {
  return false;
}
#endif

}  // namespace kvd::topology

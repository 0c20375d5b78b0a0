// What an append to an event log means, as kv.proto promises it. Shares no code with the product,
// which is judged by it. The simulator's clients never damage a log, so no append is refused.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/partition/operation.h"
#include "tests/simulation/rules/key_rules.h"

namespace kvd::simulation {

[[nodiscard]] std::string KeyOfEvent(const std::string& log, uint64_t position);

[[nodiscard]] partition::KeyWrite AppendOf(const std::string& log,
                                           const std::vector<std::string>& values);

// The last position of each append of a write, from Written::bytes.
[[nodiscard]] std::vector<uint64_t> PositionsIn(const partition::Written& written);

// Returns the items of `mutation` that are appends, or else all those that are not.
[[nodiscard]] partition::Mutation SelectItems(const partition::Mutation& mutation, bool appends);

struct PlacedAppends {
  partition::Mutation puts;    // Each append has become puts of its counter and of its events.
  std::string positions = {};  // As in Written::bytes.
};

// Gives the events of `mutation` the positions that follow the counters in `keys`.
[[nodiscard]] PlacedAppends PlaceAppends(const partition::Mutation& mutation,
                                         const KeyStates& keys);

}  // namespace kvd::simulation

// What a write does to keys, as kv.proto promises it. Shares no code with the product's state
// machine, which is judged by it.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/partition/operation.h"
#include "server/partition/outcome.h"

namespace kvd::simulation {

struct KeyState {
  Version version = 0;  // 0: absent.
  std::string value = {};
  UnixMillis end = 0;  // 0: never.

  friend bool operator==(const KeyState&, const KeyState&) = default;
};
using KeyStates = std::map<std::string, KeyState>;

struct Expected {
  decltype(partition::Outcome::what) what;
  KeyStates changed = {};
};

// Of the entry `version`, applied at `time` to `keys`, none of which has expired.
[[nodiscard]] Expected Expect(const partition::Mutation& mutation, const KeyStates& keys,
                              Version version, UnixMillis time);

}  // namespace kvd::simulation

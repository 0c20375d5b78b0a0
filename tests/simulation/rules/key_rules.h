// What a write does to keys, as kv.proto promises it. Shares no code with the product's state
// machine, which is judged by it.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/parts.h"
#include "common/types.h"
#include "server/partition/operation.h"
#include "server/partition/outcome.h"

namespace kvd::simulation {

using PartStates = std::map<PartNumber, std::string>;

struct KeyState {
  Version version = 0;  // 0: absent.
  std::string value = {};
  UnixMillis end = 0;  // 0: never.
  PartStates parts = {};

  friend bool operator==(const KeyState&, const KeyState&) = default;
};
using KeyStates = std::map<std::string, KeyState>;

struct DraftState {
  std::string key;
  PartStates parts = {};
  UnixMillis written_at = 0;
};
using DraftStates = std::map<Index, DraftState>;

struct Expected {
  decltype(partition::Outcome::what) what;
  KeyStates changed = {};
  DraftStates drafted = {};
  std::vector<Index> attached = {};  // The drafts that end.
};

// Of the entry `version`, applied at `time` to `keys` and `drafts`, none of which has expired.
[[nodiscard]] Expected Expect(const partition::Mutation& mutation, const KeyStates& keys,
                              const DraftStates& drafts, Version version, UnixMillis time);

}  // namespace kvd::simulation

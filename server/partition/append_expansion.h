// Gives the events of an append their positions, by turning it into puts of the counter and of the
// events. Locks, conditions, intents and watches then treat these like any other puts.
//
// Pure except for reading the store. Threading: confined to the thread that applies.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "common/status.h"
#include "server/partition/key_space.h"
#include "server/partition/operation.h"
#include "server/partition/outcome.h"

namespace kvd::partition {

struct Expansion {
  std::string positions = {};  // Encoded as append.h says.

  // Why nothing may be written. It counts only if no key of the mutation is locked, because the
  // holder of such a lock may be about to change what was found.
  std::optional<Decision> refusal = {};
};

// Replaces each append of `mutation` by a put of its counter, with the same conditions and at the
// same place. The puts of the events go to the end, so all items keep their numbers.
// `prepared` has further items of the same transaction, which no new event may collide with.
[[nodiscard]] StatusOr<Expansion> ExpandAppends(Mutation& mutation, KeySpace& keys,
                                                std::span<const KeyWrite> prepared = {});

}  // namespace kvd::partition

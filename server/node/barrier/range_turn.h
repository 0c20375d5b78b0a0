// Callers take turns at a range by reserving its *turn key*, the first key that the range can have.
// They thus wait in one queue, and not in that of every partition.
//
// Pure functions.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "common/key_placement.h"
#include "common/key_range.h"
#include "server/node/core/operation.h"

namespace kvd::node {

[[nodiscard]] inline std::string TurnKeyOf(const KeyRange& range) {
  return std::max(range.start, std::string(1, '\0'));
}

// Returns the errand by which a commit takes its turn if its client has not, or nullopt if it needs
// none. Commits that write in a range which they check would otherwise each wait for the intents of
// all the others, and make each other yield again and again.
[[nodiscard]] inline std::optional<Errand> TurnForCommit(const Command& command, Age age,
                                                         const KeyPlacement& placement) {
  if (command.reservation.stamp != 0) return std::nullopt;
  for (const RangeCheck& check : command.ranges) {
    const auto is_written_in_range = [&](const KeyWrite& item) {
      return item.writes() && check.range.Contains(item.key);
    };
    if (std::ranges::none_of(command.mutation.writes, is_written_in_range)) continue;
    const std::string key = TurnKeyOf(check.range);
    Errand turn{placement.PartitionOf(key),
                Hold{.age = age, .omit_values = true, .is_alone = true, .reserves = true}};
    turn.items.writes.push_back({.key = key, .action = KeyWrite::Action::kCheck});
    return turn;
  }
  return std::nullopt;
}

}  // namespace kvd::node

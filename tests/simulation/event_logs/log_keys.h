// The keys of the simulator's event logs, and what the committed entries have made of them.
//
// Pure. Threading: one world, one thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "tests/simulation/machine/surroundings.h"
#include "tests/simulation/rules/append_rules.h"

namespace kvd::simulation {

// All keys of this folder's clients begin with it.
inline constexpr const char* kLogsPrefix = "j/";

// They have one tag, so a write may append to both.
inline constexpr std::array kLogNames = {"j/{log}a", "j/{log}b"};

// The keys that transactions put beside their events. The last two are in the logs' partition.
inline constexpr const char* kSharedPrefix = "j/s";
inline constexpr std::array kSharedKeys = {"j/s0", "j/s1", "j/s2", "j/s{log}0", "j/s{log}1"};

[[nodiscard]] inline PartitionId PartitionOfLogs(const Surroundings& around) {
  return around.ledger.key_placement().PartitionOf(kLogNames.front());
}

// The counter behind all entries that anybody has applied.
[[nodiscard]] inline uint64_t LastPositionOf(const Surroundings& around, const std::string& log) {
  return static_cast<uint64_t>(around.truth.NumberAt(PartitionOfLogs(around), log));
}

// The keys of all events from `first` on, also of those that are yet to be appended.
[[nodiscard]] inline KeyRange EventsFrom(const std::string& log, uint64_t first) {
  return {KeyOfEvent(log, first), KeyRange::OfPrefix(log + "/").end};
}

}  // namespace kvd::simulation

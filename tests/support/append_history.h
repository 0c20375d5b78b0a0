// Judges whether a history of transactions on lists is strictly serializable, as Elle does
// (Kingsbury and Alvaro, VLDB 2020). Each transaction reads lists and appends its own number to
// some of them, so the lists themselves show the order of the writes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/clock.h"

namespace kvd::testing {

using NumberList = std::vector<uint64_t>;

struct AppendTransaction {
  enum class Outcome : uint8_t { kCommitted, kRefused, kUnknown };

  uint64_t number = 0;  // Unique.
  Duration began{};
  Duration ended{};
  Outcome outcome = Outcome::kCommitted;
  std::map<std::string, NumberList> reads = {};
  std::set<std::string> appends = {};  // Each of them is in `reads` too.
};

// Returns the first anomaly; empty if there is none. A transaction of unknown outcome counts if
// another one has seen its number.
[[nodiscard]] std::string JudgeAppends(const std::vector<AppendTransaction>& history);

}  // namespace kvd::testing

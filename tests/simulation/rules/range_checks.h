// Judges the decisions of transactions that check ranges, by the committed logs.
//
//   commit    it had a moment (moments.h) at which all its keys were locked, and no cut can fall
//             between that and its Decide
//   mismatch  the range that it names was otherwise at some step of the call
//
// If a stamp compares values, the renewal of a key that expires leaves its range as it was.
//
// Pure. Threading: values.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/rules/moments.h"
#include "tests/simulation/rules/truth.h"
#include "tests/support/append_history.h"

namespace kvd::simulation {

struct RangeTransaction {
  using Outcome = testing::AppendTransaction::Outcome;

  std::vector<Moments::Sight> sights;  // What it expects.
  Truth::Step began = 0;
  node::Command command = {};           // With a request id.
  Outcome outcome = Outcome::kUnknown;  // As its client was told.
};

// What the stamp of `page` expects. REQUIRES: the values of keys that expire have at most 4 KiB.
[[nodiscard]] Moments::Sight SightOf(const node::ScanRequest& request, const node::ScanPage& page);

// Both return what is wrong; empty if nothing is.
[[nodiscard]] std::string JudgeDecision(const Truth& truth, const Moments& moments,
                                        PartitionId home, const RangeTransaction& asked);

// For a transaction that has only checks, and was answered at the step `ended`.
[[nodiscard]] std::string JudgeChecks(const Moments& moments, const RangeTransaction& asked,
                                      Truth::Step ended,
                                      const std::optional<std::string>& failed_start);

}  // namespace kvd::simulation

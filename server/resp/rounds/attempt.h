// The state of one attempt of a Round: all that a retry discards.
//
// Pure. Threading: confined to the port's thread, except that the worker thread may set `pass`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "server/resp/rounds/pass.h"

namespace kvd::resp {

// A key as a commit leaves it, for the caches.
struct KeptKey {
  std::string_view key;
  KeyGuess state;
  bool is_written = false;    // It gets the version of the commit.
  bool is_guessable = false;  // The next round may run on it.
};

// What an attempt does about the key ranges that its task has listed.
enum class RangeChecking : uint8_t {
  kNotNeeded,
  kChecked,
  kSkippedForSize,
  kSkippedForConflicts,
};

struct Attempt {
  Instant began;
  bool may_speculate = false;
  bool is_speculative = false;  // Some keys are from RecentCommits, and were not read since.

  // The first pass sets these, so all passes have the same time, seed and rules.
  std::optional<Workspace::Surroundings> around = {};
  std::shared_ptr<const security::Rules> rules = nullptr;

  std::optional<Pass> pass = {};  // The latest pass, unless it is known not to count.

  RangeChecking range_checking = RangeChecking::kNotNeeded;

  // Of the commit.
  uint32_t access_revision = 0;  // The oldest by which a task was authorized.
  size_t committed_reads = 0;
  std::vector<KeptKey> kept = {};
  std::vector<KeyTable::Tree> trees = {};
};

}  // namespace kvd::resp

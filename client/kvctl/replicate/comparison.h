// What `compare` concludes about one key and about all of them, and how it says so.
//
// A key that is unequal in the scans is only a suspect, because a copy lags. It is read again after
// the lag, and is different if it is still unequal and has changed in neither cluster.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/replicate/page_merge.h"
#include "common/clock.h"
#include "common/types.h"

namespace kvd::kvctl {

enum class KeyVerdict : uint8_t {
  kEqual,
  kExpired,  // One cluster lacks the key, and in the other it has at most a few seconds left.
  kChanging,
  kOnlyInSource,
  kOnlyInTarget,
  kOtherValue,
  kOtherExpiry,
};

struct ClusterTimes {
  UnixMillis source = 0;
  UnixMillis target = 0;
};

// Judges one reading of a key. `now` must be read after the key. Never returns kChanging.
[[nodiscard]] KeyVerdict JudgeKey(const EntryPair& pair, const ClusterTimes& now);

// What has to be kept of an unequal key until it is read again.
struct SuspectKey {
  std::string key{};
  Version in_source = 0;  // 0: absent.
  Version in_target = 0;
  size_t value_bytes = 0;  // Of both values.
};

[[nodiscard]] SuspectKey SuspectOf(const EntryPair& pair);

// Judges the second reading.
[[nodiscard]] KeyVerdict JudgeSuspect(const SuspectKey& suspect, const EntryPair& pair,
                                      const ClusterTimes& now);

// Counts verdicts, and keeps the first keys that differ or change.
class Comparison {
 public:
  static constexpr size_t kMostNamed = 20;

  void AddEqual(uint64_t keys) { equal_ += keys; }
  void Add(const std::string& key, KeyVerdict verdict);

  [[nodiscard]] uint64_t keys() const { return equal_ + expired_ + changing_ + different_; }
  [[nodiscard]] uint64_t different() const { return different_; }

  // kDone, kDifferent or kStillChanging.
  [[nodiscard]] ExitCode exit_code() const;

  // A line for each named key, and a last one with the result.
  [[nodiscard]] std::string Text() const;
  [[nodiscard]] std::string Json() const;

 private:
  uint64_t equal_ = 0;
  uint64_t expired_ = 0;
  uint64_t changing_ = 0;
  uint64_t different_ = 0;
  std::vector<std::pair<std::string, KeyVerdict>> named_;  // Those that differ come first.
};

}  // namespace kvd::kvctl

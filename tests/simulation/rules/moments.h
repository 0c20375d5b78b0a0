// What the keys of a prefix were in all partitions together, after each of Truth's steps.
// Snapshots, range checks and atomic watches must each have a *moment*: a step at which their keys
// were as they say, and no other transaction had an intent to write one of them.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/key_range.h"
#include "tests/simulation/rules/truth.h"

namespace kvd::simulation {

class Moments {
 public:
  using Step = Truth::Step;

  // What somebody says of a range. A key has version 0 if that is not told.
  struct Sight {
    KeyRange range;
    std::map<std::string, Version> keys = {};

    // These keys may have any version, if they still expire and have these values.
    std::map<std::string, std::string> expiring = {};
  };

  // Whether a key may still be shown that has expired at a step.
  using Excuse = std::function<bool(const std::string& key, Step expired)>;
  [[nodiscard]] static Excuse ExpiredAfter(Step step) {
    return [step](const std::string& /*key*/, Step expired) { return expired > step; };
  }

  // Knows all steps up to now.
  Moments(const Truth& truth, const node::WatchQuery& query, uint32_t partitions);

  // `first`, and the later steps up to `last` at which a key or an intent has changed.
  [[nodiscard]] std::vector<Step> Between(Step first, Step last) const;

  // Whether no attempt but `own` had an intent to write in `range`.
  [[nodiscard]] bool IsSettled(Step step, const KeyRange& range,
                               const partition::Attempt& own = {}) const;

  // Whether an intent that was open at `step` is still open, or has changed a key of `range` when
  // it ended. A reader that takes no lock may overlook all other intents.
  [[nodiscard]] bool HasUnfinishedWrite(Step step, const KeyRange& range) const;

  [[nodiscard]] bool Fits(Step step, const Sight& sight, const Excuse& excuse) const;
  [[nodiscard]] bool FitsCount(Step step, const KeyRange& range, uint64_t count,
                               const Excuse& excuse) const;

 private:
  struct Change {
    Step step = 0;
    Version version = 0;                       // Of the last put; 0 if the key is deleted.
    Step expired = 0;                          // 0: it has not.
    std::optional<std::string> expiring = {};  // The value of that put, if it has an expiry time.
  };
  struct Lock {
    std::string key;
    partition::Attempt attempt;
    Step from = 0;
    Step until = 0;
  };

  void AddKey(const Truth& truth, const std::string& key, const testing::TrueKey& history);
  [[nodiscard]] static Change At(const std::vector<Change>& changes, Step step);

  std::map<std::string, std::vector<Change>> keys_;
  std::vector<Lock> locks_;
  std::set<Step> steps_;
};

}  // namespace kvd::simulation

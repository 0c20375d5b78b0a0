// Turns what one run of a transaction function has read and written into the items of its commit.
// It decides which keys are compared by version, and which by value so that their renewal is no
// conflict.
//
// Pure. Threading: no shared state.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/transactions/scanned_ranges.h"

namespace kvd::client {

// What a get has found.
struct KeyRead {
  std::optional<Entry> entry{};  // nullopt: the key is absent.
  bool expires = false;

  [[nodiscard]] Version version() const { return entry ? entry->version : 0; }

  // Whether a new version with the same value counts as no change, if the run only reads the key.
  [[nodiscard]] bool is_compared_by_value() const {
    return entry && expires && !entry->has_parts && entry->value.size() <= kMaxIfValueBytes;
  }

  // Whether a later read with values shows the key as unchanged.
  [[nodiscard]] bool IsConfirmedBy(const std::optional<Entry>& now) const;
};

using KeyReads = std::map<std::string, KeyRead>;

// What a run asks its commit to do, beside checking its reads.
struct RunEffects {
  OwnWrites written{};
  std::vector<BatchItem> appended{};
  std::map<std::string, std::string> locks{};  // The values that required locks must have, by key.

  [[nodiscard]] bool writes() const { return !written.empty() || !appended.empty(); }
};

// `unused` are keys that were reserved for the run, and that the commit checks only to release
// them. Fails if the run both writes a key and appends to the log of that name.
Result<std::vector<BatchItem>> CommitItems(const RunEffects& effects, const KeyReads& read,
                                           const KeyReads& unused);

}  // namespace kvd::client

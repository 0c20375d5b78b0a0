// Tracks the ranges at which one call of Client::Transact() has a turn, and decides how it reserves
// them. Like the nodes, it identifies a range by its start. The rules are in proto/README.md, under
// "Reservations".
//
// Pure. Threading: a value.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"

namespace kvd::client {

using KeyRanges = std::vector<KeyRange>;

// The lowest key that the range may have.
[[nodiscard]] const std::string& StartOfRange(const KeyRange& range);

class RangeTurns {
 public:
  // Each run renews the turns that it needs, because they last only briefly.
  void BeginRun() { of_run_.clear(); }

  // Returns those of `ranges` that this run has not reserved yet, as far as it may reserve more.
  [[nodiscard]] KeyRanges ToReserve(const KeyRanges& ranges) const;

  void OnReserved(const KeyRanges& ranges);

  // The nodes do not let this client reserve ranges.
  void OnRefused() { is_refused_ = true; }

  // A range has changed during the run, which has scanned these.
  void OnRangeFailed(const KeyRanges& scanned);

  // A written commit has ended the turns at these ranges.
  void OnChecked(const KeyRanges& ranges);

  // Returns up to kMaxRanges ranges at which the call may still have a turn, and forgets them.
  [[nodiscard]] KeyRanges TakeHeld();

  [[nodiscard]] bool holds_any() const { return !held_.empty(); }
  [[nodiscard]] bool is_possible() const { return !is_refused_; }

  // As ReadRequest.excludes_writers, for the next reservation and for a release.
  [[nodiscard]] bool excludes_writers() const { return excludes_writers_; }
  [[nodiscard]] bool has_excluded_writers() const { return has_excluded_writers_; }

 private:
  std::map<std::string, KeyRange> held_;  // By start.
  std::set<std::string> of_run_;          // The starts of those that this run has reserved.
  bool is_refused_ = false;
  bool excludes_writers_ = false;
  bool has_excluded_writers_ = false;
};

}  // namespace kvd::client

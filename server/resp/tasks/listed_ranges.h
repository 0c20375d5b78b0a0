// The key ranges that the walks of a task have listed, as the range checks of its commit. If these
// checks pass, every listing shows the keys as they are at the moment of the commit.
//
// A check is sound only for keys that were read from one state of each partition. Each page of a
// scan therefore gets its own check, and the checks of adjacent pages are never merged.
//
// Pure. Threading: a value.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "common/key_placement.h"
#include "common/key_range.h"
#include "server/node/core/ranges.h"
#include "server/node/core/scan.h"
#include "server/node/core/transaction.h"

namespace kvd::resp {

// The ranges that a task reserves before it lists them again, after a conflict.
struct RangeReservation {
  // These two are as in node::AtomicRead.
  std::vector<node::RangeCheck> ranges = {};
  bool excludes_writers = false;
  // Its stamp is 0 until the reservation is granted.
  node::Age id = {};
};

class ListedRanges {
 public:
  // Adds the part of a page that lies in `range`. What an earlier page has covered needs no second
  // check, and does not count toward the limits again.
  // REQUIRES: the page has all keys of `range` with their versions, and was requested after the
  // earlier pages had arrived.
  void AddPage(const KeyRange& range, std::span<const node::ScanEntry> entries,
               const KeyPlacement& placement);

  void MarkChanged() { has_changed_ = true; }

  // True if one transaction cannot check so many keys or ranges. There are no checks then.
  [[nodiscard]] bool is_too_large() const { return is_too_large_; }

  // True if two reads of a range have disagreed, or a listed key has turned out to be absent. The
  // checks might still pass, but one of the listings would then be wrong.
  [[nodiscard]] bool has_changed() const { return has_changed_; }

  // Their ranges do not overlap.
  [[nodiscard]] const std::vector<node::RangeCheck>& checks() const { return checks_; }

  // Returns the ranges of the checks without their expectations, with adjacent ones joined.
  [[nodiscard]] std::vector<node::RangeCheck> JoinedRanges() const;

 private:
  std::vector<node::RangeCheck> checks_;
  uint64_t keys_ = 0;
  bool is_too_large_ = false;
  bool has_changed_ = false;
};

}  // namespace kvd::resp

#include "client/transactions/range_turns.h"

#include <algorithm>
#include <utility>

namespace kvd::client {

const std::string& StartOfRange(const KeyRange& range) {
  return std::max(range.prefix, range.start);
}

KeyRanges RangeTurns::ToReserve(const KeyRanges& ranges) const {
  KeyRanges wanted;
  if (is_refused_) return wanted;
  std::set<std::string> starts = of_run_;
  for (const KeyRange& range : ranges) {
    if (starts.size() < kMaxRanges && starts.insert(StartOfRange(range)).second) {
      wanted.push_back(range);
    }
  }
  return wanted;
}

void RangeTurns::OnReserved(const KeyRanges& ranges) {
  for (const KeyRange& range : ranges) {
    held_[StartOfRange(range)] = range;
    of_run_.insert(StartOfRange(range));
    has_excluded_writers_ = excludes_writers_;
  }
}

// If a range changes during the run's own turn, its other writers take no turns.
void RangeTurns::OnRangeFailed(const KeyRanges& scanned) {
  const auto is_reserved = [this](const KeyRange& range) {
    return of_run_.contains(StartOfRange(range));
  };
  if (std::ranges::all_of(scanned, is_reserved)) excludes_writers_ = true;
}

void RangeTurns::OnChecked(const KeyRanges& ranges) {
  for (const KeyRange& range : ranges) held_.erase(StartOfRange(range));
}

KeyRanges RangeTurns::TakeHeld() {
  KeyRanges taken;
  while (!held_.empty() && taken.size() < kMaxRanges) {
    taken.push_back(std::move(held_.extract(held_.begin()).mapped()));
  }
  return taken;
}

}  // namespace kvd::client

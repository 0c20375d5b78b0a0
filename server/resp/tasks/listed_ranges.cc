#include "server/resp/tasks/listed_ranges.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace kvd::resp {
namespace {

// Returns the parts of `range` that none of `checks` covers.
std::vector<KeyRange> UncoveredParts(const KeyRange& range,
                                     std::span<const node::RangeCheck> checks) {
  std::vector<KeyRange> parts = {range};
  for (const node::RangeCheck& check : checks) {
    const auto& [start, end] = check.range;
    for (const KeyRange& part : std::exchange(parts, {})) {
      if (!start.empty()) parts.push_back(part.Intersect({.end = start}));
      if (!end.empty()) parts.push_back(part.Intersect({.start = end}));
    }
    std::erase_if(parts, [](const KeyRange& part) { return part.empty(); });
  }
  return parts;
}

}  // namespace

void ListedRanges::AddPage(const KeyRange& range, std::span<const node::ScanEntry> entries,
                           const KeyPlacement& placement) {
  if (is_too_large_ || range.empty()) return;
  const ptrdiff_t earlier_checks = std::ssize(checks_);
  for (KeyRange& part : UncoveredParts(range, checks_)) checks_.push_back({std::move(part)});
  for (const node::ScanEntry& entry : entries) {
    if (!range.Contains(entry.key)) continue;
    const auto check = std::ranges::find_if(
        checks_, [&](const node::RangeCheck& each) { return each.range.Contains(entry.key); });
    const PartitionId partition = placement.PartitionOf(entry.key);
    if (check - checks_.begin() >= earlier_checks) {
      check->expected[partition].Add(entry.version);
      ++keys_;
      continue;
    }
    // The earlier check would miss this key if it is new, and is deleted again before the commit.
    const auto digest = check->expected.find(partition);
    if (digest == check->expected.end() || entry.version > digest->second.highest) MarkChanged();
  }
  is_too_large_ = keys_ > node::kMaxCheckedKeys || checks_.size() > node::kMaxRanges;
  if (is_too_large_) checks_.clear();
}

std::vector<node::RangeCheck> ListedRanges::JoinedRanges() const {
  std::vector<KeyRange> sorted;
  sorted.reserve(checks_.size());
  for (const node::RangeCheck& check : checks_) sorted.push_back(check.range);
  std::ranges::sort(sorted, {}, &KeyRange::start);
  std::vector<node::RangeCheck> joined;
  for (KeyRange& range : sorted) {
    if (!joined.empty() && joined.back().range.end == range.start) {
      joined.back().range.end = std::move(range.end);
    } else {
      joined.push_back({std::move(range)});
    }
  }
  return joined;
}

}  // namespace kvd::resp

// A range of keys in byte order.
//
// Pure. Threading: no shared state.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace kvd {

struct KeyRange {
  std::string start = {};  // Inclusive.
  std::string end = {};    // Exclusive. Empty: unbounded.

  [[nodiscard]] static KeyRange OfPrefix(std::string_view prefix) {
    KeyRange range{std::string(prefix), std::string(prefix)};
    while (range.end.ends_with('\xff')) range.end.pop_back();
    if (!range.end.empty()) range.end.back() = static_cast<char>(range.end.back() + 1);
    return range;
  }

  [[nodiscard]] bool empty() const { return !Contains(start); }

  [[nodiscard]] bool Contains(std::string_view key) const {
    return key >= start && (end.empty() || key < end);
  }

  [[nodiscard]] KeyRange Intersect(const KeyRange& other) const {
    const bool ends_first = other.end.empty() || (!end.empty() && end < other.end);
    return {std::max(start, other.start), ends_first ? end : other.end};
  }

  [[nodiscard]] bool Covers(const KeyRange& other) const { return Intersect(other) == other; }
  [[nodiscard]] bool Overlaps(const KeyRange& other) const { return !Intersect(other).empty(); }

  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};

}  // namespace kvd

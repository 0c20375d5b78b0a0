// A range of keys in byte order, and the two directions in which it can be read.
//
// A bound lies between keys, whatever the direction is: it divides those below it from all others.
//
// Pure. Threading: no shared state.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvd {

enum class Direction : uint8_t { kForward, kReverse };

// Whether a reader in `direction` meets one key before another.
struct KeyOrder {
  Direction direction = Direction::kForward;

  [[nodiscard]] bool operator()(std::string_view a, std::string_view b) const {
    return direction == Direction::kForward ? a < b : b < a;
  }
};

// The bound that a reader in `direction` passes just before it meets `key`.
[[nodiscard]] inline std::string BoundBefore(std::string key, Direction direction) {
  if (direction == Direction::kReverse) key.push_back('\0');
  return key;
}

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

  // The part that a reader in `direction` meets before `bound`; everything if that is empty.
  [[nodiscard]] KeyRange Before(const std::string& bound, Direction direction) const {
    return Intersect(direction == Direction::kForward ? KeyRange{.end = bound} : KeyRange{bound});
  }

  // The bound at which a reader in `direction` begins.
  [[nodiscard]] std::string& origin(Direction direction) {
    return direction == Direction::kForward ? start : end;
  }

  [[nodiscard]] bool Covers(const KeyRange& other) const { return Intersect(other) == other; }
  [[nodiscard]] bool Overlaps(const KeyRange& other) const { return !Intersect(other).empty(); }

  friend bool operator==(const KeyRange&, const KeyRange&) = default;
};

}  // namespace kvd

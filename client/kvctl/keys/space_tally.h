// Finds the largest keys and prefixes among keys that come in ascending order. The keys of a prefix
// are then adjacent, so the sums are exact, and memory does not grow with the number of keys.
//
// Pure. Threading: confined to one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvd::kvctl {

struct SpaceUse {
  std::string name = {};  // A key or a prefix.
  uint64_t bytes = 0;
  uint64_t keys = 0;
};

struct SpaceReport {
  struct LargerFirst {
    bool operator()(const SpaceUse& a, const SpaceUse& b) const {
      return a.bytes != b.bytes ? a.bytes > b.bytes : a.name < b.name;
    }
  };
  using Ranking = std::set<SpaceUse, LargerFirst>;

  SpaceUse total = {};
  Ranking prefixes = {};
  Ranking keys = {};
};

class SpaceTally {
 public:
  struct Options {
    size_t common_bytes = 0;        // The length of the prefix that was asked for.
    std::string separators = ":/";  // A prefix ends in one of these bytes.
    size_t depth = 2;               // Levels behind the common bytes and a database's prefix.
    size_t limit = 10;              // Of each ranking. At least 1.
  };

  explicit SpaceTally(Options options) : options_(std::move(options)) {}

  void Add(std::string_view key, uint64_t bytes);
  [[nodiscard]] const SpaceUse& total() const { return report_.total; }

  // Call it once, after the last key.
  [[nodiscard]] SpaceReport Finish();

 private:
  void OpenPrefixes(std::string_view key);
  void ClosePrefix();
  void Rank(SpaceUse use, SpaceReport::Ranking& ranking) const;

  const Options options_;
  std::vector<SpaceUse> open_;  // The prefixes of the last key, the shortest first.
  SpaceReport report_;
};

}  // namespace kvd::kvctl

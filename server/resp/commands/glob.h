// The patterns of KEYS and SCAN: `*`, `?`, `[a-c]`, `[^a]`, and `\` before a byte that means
// itself.
//
// Pure. Threading: a value.
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvd::resp {

class Glob {
 public:
  // The limit of a pattern's bytes behind its prefix(), stars not counted. It keeps all partial
  // matches in one bitset, so that matching looks at each byte once and never backtracks.
  static constexpr size_t kMaxPlaces = 255;

  // nullopt if the pattern is too long.
  [[nodiscard]] static std::optional<Glob> Compile(std::string_view pattern);

  // What all texts that match begin with.
  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  [[nodiscard]] bool Matches(std::string_view text) const;

  // Whether a text that begins with `start` may match.
  [[nodiscard]] bool MayBeginWith(std::string_view start) const;

 private:
  // Bit i: the first i places of the pattern are matched.
  using States = std::bitset<kMaxPlaces + 1>;

  [[nodiscard]] States StatesAfter(std::string_view text) const;

  std::string prefix_;
  size_t places_ = 0;
  States before_star_;                                         // They last through any byte.
  std::vector<States> reached_by_ = std::vector<States>(256);  // For each byte.
};

}  // namespace kvd::resp

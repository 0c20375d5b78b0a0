// Parses the subset of YAML that cluster files use: maps, lists and scalars, with their positions.
// Every scalar stays text, because YAML's conversions of `0700`, `yes` or `1e3` surprise users.
// Rejects anchors, aliases, tags, multiple documents, tabs as indentation outside of brackets,
// control characters, text that is not UTF-8, and files above 1 MiB.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/diagnostic.h"

namespace kvd::config {

inline constexpr size_t kMaxFileBytes = size_t{1024} * 1024;

struct YamlNode {
  enum class Kind : uint8_t { kNull, kScalar, kList, kMap };

  // The value of the first `key` of a map; null if there is none. REQUIRES: `key` is not empty.
  [[nodiscard]] const YamlNode* Find(std::string_view key) const;

  Kind kind = Kind::kNull;
  Place place;
  uint32_t length = 1;          // Approximate length of a scalar in the source.
  std::string text;             // The value of a scalar.
  bool quoted = false;          // A scalar in quotes is text, whatever it looks like.
  std::vector<YamlNode> keys;   // A map's keys, parallel to `items`, including duplicates.
  std::vector<YamlNode> items;  // A map's values or a list's elements.
};

// `root` is set if there are no errors. An empty document has a root of kind kNull.
struct YamlTree {
  std::optional<YamlNode> root;
  std::vector<Diagnostic> errors;
};

[[nodiscard]] YamlTree ReadYaml(std::string_view text);

// Formats `text` as a double-quoted YAML string.
[[nodiscard]] std::string YamlText(std::string_view text);

// A list of such strings. REQUIRES: `separator` is a comma and white space.
[[nodiscard]] std::string ListText(const std::vector<std::string>& texts,
                                   std::string_view separator);

}  // namespace kvd::config

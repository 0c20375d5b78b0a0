// Lists every key that the parser reads. A test uses the list to keep the JSON Schema for editors
// (cluster.schema.json) consistent with the parser.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvd::config {

enum class KeyKind : uint8_t {
  kSection,
  kList,  // A list of maps.
  kNumber,
  kBoolean,
  kSize,   // A size in bytes, such as 512 or 4KiB.
  kShare,  // A percentage such as 5%, or a size.
  kDuration,
  kText,        // Text, validated per key.
  kTextList,    // A list of such texts.
  kAddress,     // host:port.
  kChoice,      // One word from KnownKey::choices.
  kChoiceList,  // A list of words from KnownKey::choices.
  kIgnored,     // Any value, without effect. Accepted for files of earlier releases.
};

struct KnownKey {
  std::string path;  // The full path of the key, such as "nodes[].address".
  KeyKind kind = KeyKind::kText;
  bool required = false;
  std::vector<std::string> choices;
};

// Returns the keys in parsing order. A section comes before its keys.
[[nodiscard]] std::vector<KnownKey> KnownKeys();

}  // namespace kvd::config

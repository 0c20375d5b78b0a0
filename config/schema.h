// Lists every key that the parser reads. A test uses the list to keep the JSON Schema for editors
// (cluster.schema.json) consistent with the parser.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvd::config {

enum class KeyKind : uint8_t {
  kSection,     // A map.
  kList,        // A list of maps.
  kNumber,      // An integer.
  kBoolean,     // true or false.
  kSize,        // 512, 4KiB.
  kShare,       // 5%, or a size.
  kDuration,    // 250ms.
  kText,        // Text, validated per key.
  kAddress,     // host:port.
  kChoice,      // One of a few words.
  kChoiceList,  // A list of such words.
  kIgnored,     // Any value, without effect. Accepted for files of earlier releases.
};

struct KnownKey {
  std::string path;  // "nodes[].address"
  KeyKind kind = KeyKind::kText;
  bool required = false;
  std::vector<std::string> choices;
};

// Returns the keys in parsing order. A section comes before its keys.
[[nodiscard]] std::vector<KnownKey> KnownKeys();

}  // namespace kvd::config

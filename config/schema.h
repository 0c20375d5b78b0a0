// The keys of the cluster file. The functions that parse them can also list them with their values.
// Files are compared and printed by that list, and a test compares it with cluster.schema.json.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/cluster_file.h"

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
};

struct KnownKey {
  std::string path;  // The full path of the key, such as "nodes[].address".
  KeyKind kind = KeyKind::kText;
  bool required = false;
  bool hides_default = false;  // See Section::HideDefault().
  std::vector<std::string> choices = {};
  std::optional<std::string> value = {};  // In the file's syntax. Unset if the key has none.
};

class Section;

// Each reads the keys of one map, or lists them if it is passed to KeysOf().
void ReadClusterFile(Section& in, ClusterFile& out);
void ReadNode(Section& in, NodeEntry& out);
void ReadRule(Section& in, AuthRule& out);
void ReadUser(Section& in, RespUser& out);

}  // namespace kvd::config

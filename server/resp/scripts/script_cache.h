// The scripts that clients have sent to this node, by their SHA-1. The oldest are dropped when it
// is full. Clients send a script again when they get NOSCRIPT.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "common/lookup_map.h"

namespace kvd::resp {

// In lower-case hexadecimal digits.
[[nodiscard]] std::string Sha1Of(std::string_view bytes);

class ScriptCache {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20U;

  // Returns the script's SHA-1.
  std::string Add(std::string_view source);

  // nullptr if there is no such script. Valid until the next change.
  [[nodiscard]] const std::string* Find(std::string_view sha1) const;

 private:
  LookupMap<std::string, std::string> sources_;
  std::deque<std::string> oldest_first_;
  size_t bytes_ = 0;
};

}  // namespace kvd::resp

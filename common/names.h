// The rule for node names, shared by the cluster file and all other inputs.
//
// Pure. Threading: no shared state.
#pragma once

#include <string_view>

namespace kvd {

// Whether `text` is a lower-case DNS label (RFC 1123): 1 to 63 of a-z, 0-9 and '-', no leading '-'.
[[nodiscard]] bool IsNodeName(std::string_view text);

}  // namespace kvd

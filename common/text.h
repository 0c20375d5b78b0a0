// Text formatting for the messages of kvd and kvctl.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvd {

// Formats a count with its noun in singular or plural: "1 node", "2 nodes".
[[nodiscard]] std::string Plural(uint64_t count, std::string_view noun);

}  // namespace kvd

// Generates kvd's manual pages in the man(7) language. The options come from --help, and the
// reference of the cluster file from --print-config=sample.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

namespace kvd::daemon {

// `page` is "kvd.8" or "kvd.yaml.5"; any other gives an empty text. `date` is like "2026-12-18".
[[nodiscard]] std::string Manual(std::string_view page, std::string_view date);

}  // namespace kvd::daemon

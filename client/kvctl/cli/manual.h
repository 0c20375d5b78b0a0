// kvctl's manual page, from its grammar.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>

namespace kvd::kvctl {

// kvctl(1) in the man(7) language; `date` as in "2026-12-18".
[[nodiscard]] std::string Manual(std::string_view date);

}  // namespace kvd::kvctl

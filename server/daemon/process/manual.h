// kvd's manual pages, in the man(7) language: options are those of --help, and the cluster file is
// explained by the sample of --print-config=sample.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>

namespace kvd::daemon {

// `page` is "kvd.8" or "kvd.yaml.5", and the text empty if it is neither; `date` as in
// "2026-12-18".
[[nodiscard]] std::string Manual(std::string_view page, std::string_view date);

}  // namespace kvd::daemon

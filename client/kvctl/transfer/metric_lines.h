// Metrics in the text format of Prometheus, for the textfile collector of node_exporter.
//
// Pure. Threading: no shared state.
#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>

namespace kvd::kvctl {

// `labels` is empty, or a list in braces.
template <typename Number>
std::string GaugeLines(std::string_view name, std::string_view help, Number value,
                       std::string_view labels = {}) {
  return fmt::format("# HELP {0} {1}\n# TYPE {0} gauge\n{0}{3} {2}\n", name, help, value, labels);
}

}  // namespace kvd::kvctl

// The --help of kvd and of kvd recover, which fits 80 columns.
//
// Threading: no shared state.
#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
}  // namespace CLI

namespace kvd::daemon {

struct OptionText {
  std::string typed;  // The option's syntax, such as "-c, --config FILE".
  std::string text;
};
[[nodiscard]] std::vector<OptionText> OptionsOf(const CLI::App& app);

[[nodiscard]] std::string HelpOf(const CLI::App& app);

}  // namespace kvd::daemon

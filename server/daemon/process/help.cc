#include "server/daemon/process/help.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/unicode/width.h"

namespace kvd::daemon {

std::vector<OptionText> OptionsOf(const CLI::App& app) {
  std::vector<OptionText> found;
  for (const CLI::Option* option : app.get_options()) {
    std::string typed = option->get_name(/*positional=*/false, /*all_options=*/true);
    if (const size_t comma = typed.find(','); comma != std::string::npos) {
      typed.insert(comma + 1, " ");
    }
    const std::string value = option->get_option_text();
    if (!value.empty()) typed += (value.starts_with('[') ? "" : " ") + value;
    found.push_back({std::move(typed), option->get_description()});
  }
  return found;
}

std::string HelpOf(const CLI::App& app) {
  constexpr size_t kColumns = 80;
  constexpr size_t kTextColumn = 24;
  const std::string next_line = "\n" + std::string(kTextColumn, ' ');
  std::string help = app.get_description() + "\n\nOptions:\n";
  for (const auto& [typed, text] : OptionsOf(app)) {
    const std::string folded = Fold(text, kColumns - kTextColumn);
    help += fmt::format("  {:<{}}{}{}\n", typed, kTextColumn - 4,
                        typed.size() > kTextColumn - 4 ? next_line : "  ",
                        absl::StrReplaceAll(folded, {{"\n  ", next_line}}));
  }
  return help + "\n" + app.get_footer() + "\n";
}

}  // namespace kvd::daemon

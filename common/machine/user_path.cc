#include "common/machine/user_path.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "common/bytes.h"

namespace kvd::machine {

StatusOr<std::string> ResolveUserPath(const std::string& path, std::string_view home) {
  const std::string first = path.substr(0, path.find('/'));
  const bool is_home = first == "~" || first == "$HOME" || first == "${HOME}";
  const bool is_of_shell = first.starts_with('$') || (first.starts_with('~') && first != path);
  std::error_code ignored;
  if ((!is_home && !is_of_shell) || std::filesystem::exists(first, ignored)) return path;
  if (is_home && !home.empty()) return std::string(home) + path.substr(first.size());
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("{} is not expanded here{}; write the whole path", Quoted(first),
                                is_home ? ", because HOME is not set" : ""));
}

}  // namespace kvd::machine

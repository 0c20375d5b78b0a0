#include "client/kvctl/cli/replace_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "config/units.h"

namespace kvd::kvctl {

Result<> CheckReplaceable(std::string_view option, const std::string& name,
                          bool folder_will_be_made) {
  std::error_code ignored;
  const auto status = std::filesystem::symlink_status(name, ignored);
  const bool is_special =
      std::filesystem::exists(status) && !std::filesystem::is_regular_file(status);
  const auto folder = std::filesystem::absolute(name, ignored).parent_path() / "";
  const bool is_writable = folder_will_be_made || access(folder.c_str(), W_OK) == 0;
  if (is_writable && !is_special && !name.empty() && name != "-") return Ok();
  return UsageFailure(
      fmt::format("--{}: {} cannot be replaced; name a regular file in a writable folder", option,
                  config::InQuotes(name)));
}

}  // namespace kvd::kvctl

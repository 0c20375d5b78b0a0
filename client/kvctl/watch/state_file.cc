#include "client/kvctl/watch/state_file.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <system_error>

#include "client/kvctl/cli/replace_file.h"
#include "common/machine/owner.h"

namespace kvd::kvctl {

Result<std::string> StateFile::Open(std::string_view option, const std::string& name) {
  constexpr size_t kMaxStateBytes = size_t{16} << 20U;
  std::error_code error;
  name_ = name;
  if (std::filesystem::is_symlink(name, error) && std::filesystem::is_regular_file(name, error)) {
    name_ = std::filesystem::canonical(name, error).string();
  }
  KVD_RETURN_IF_ERROR(CheckReplaceable(option, name_));
  KVD_RETURN_IF_ERROR(FromLocal(lock_.Open(name_ + ".lock", O_WRONLY | O_CREAT | O_NOFOLLOW)));
  machine::LeaveToOwner(name_ + ".lock");
  if (!lock_.Lock().ok()) {
    return Failure{.exit_code = ExitCode::kRefused,
                   .reason = "FILE_BUSY",
                   .message = fmt::format("another kvctl uses {}; end it, or name another --{}",
                                          name_, option)};
  }
  auto content = ReadFile(name_, kMaxStateBytes);
  if (content.ok()) return *std::move(content);
  if (content.status().code() == StatusCode::kNotFound) return std::string();
  return LocalFailure(content.status());
}

Result<> StateFile::Write(std::string_view content) {
  KVD_RETURN_IF_ERROR(FromLocal(files::ReplaceFile(name_, content, files::Readers::kOwner)));
  machine::LeaveToOwner(name_);
  since_write_ = {};
  return Ok();
}

bool StateFile::IsDue(bool had_events) const {
  return since_write_.Elapsed() >= std::chrono::seconds(had_events ? 1 : 10);
}

}  // namespace kvd::kvctl

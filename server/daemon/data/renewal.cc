#include "server/daemon/data/renewal.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/log_lines.h"
#include "server/observability/line_writer.h"
#include "server/storage/files.h"

namespace kvd::daemon {
namespace {

// Returns the path of the executable, even if a package upgrade has replaced the file.
std::string OwnProgram() {
  constexpr std::string_view kReplaced = " (deleted)";
  std::error_code error;
  std::string path = std::filesystem::read_symlink("/proc/self/exe", error).string();
  if (path.ends_with(kReplaced)) path.resize(path.size() - kReplaced.size());
  return path;
}

StatusOr<std::vector<std::string>> OwnCommandLine() {
  KVD_ASSIGN_OR_RETURN(std::string line, storage::ReadFile("/proc/self/cmdline"));
  line.pop_back();
  return std::vector<std::string>(absl::StrSplit(line, '\0'));
}

// Uses exec, which keeps the pid, so the service manager sees no exit. Returns only on failure.
Status StartAnew(std::vector<std::string> words) {
  std::vector<char*> arguments(words.size() + 1, nullptr);
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });

  KVD_ASSIGN_OR_RETURN(const auto open_files, storage::ListFolder("/proc/self/fd"));
  for (const std::string& name : open_files) {
    const int fd = std::stoi(name);
    if (fd > STDERR_FILENO) (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
  const std::string program = OwnProgram();
  execv(program.c_str(), arguments.data());
  return storage::ErrnoStatus("start " + program);
}

}  // namespace

StatusOr<std::unique_ptr<Renewal>> Renewal::Open(const storage::DataDir& dir, Logger& logger) {
  std::unique_ptr<Renewal> renewal(new Renewal(dir, logger));
  const auto record = dir.ReadSetAside();
  if (record.ok() && !*record) return renewal;
  auto before = record.ok() ? topology::DecodeStoredTopology(**record) : record.status();
  if (!before.ok()) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("{}/DAMAGED is not what kvd has set aside: {}; move it away",
                                  dir.path(), Message(before.status())));
  }
  renewal->before_ = *std::move(before);
  renewal->is_in_progress_ = true;
  return renewal;
}

std::string Renewal::WhyNot(bool has_space) const {
  if (!has_space) return "its disk has no room for a second copy";
  const auto earlier = dir_.ReadSetAside();
  if (!earlier.ok() || *earlier) return "its folder DAMAGED still holds earlier data";
  const auto words = OwnCommandLine();
  if (!words.ok() || access(OwnProgram().c_str(), X_OK) != 0) return "its program is gone";
  return std::ranges::count(*words, "--dev") > 0 ? "a node of kvd --dev cannot start itself" : "";
}

void Renewal::Try() {
  const Status why_not = SetAsideAndRestart();
  if (std::exchange(has_logged_, true)) return;
  logger_.Write(
      ErrorLine(fmt::format("the damaged data is not copied anew by itself: {}; stop the node, "
                            "move its data directory away, and start it again",
                            Message(why_not)),
                {{"data_dir", dir_.path()}}));
}

Status Renewal::SetAsideAndRestart() const {
  KVD_ASSIGN_OR_RETURN(std::vector<std::string> words, OwnCommandLine());
  KVD_RETURN_IF_ERROR(dir_.BeginSetAside());
  logger_.Write(WarningLine(
      "starting anew with an empty data directory: the damaged data stays in its folder "
      "DAMAGED until everything is copied from the other nodes",
      {{"data_dir", dir_.path()}}));
  observability::AwaitLines();
  const Status failed = StartAnew(std::move(words));
  logger_.Write(ErrorLine(Message(failed) + "; start kvd again"));
  observability::AwaitLines();
  _exit(kIoError);
}

// The node has rejoined under a new identity. The topology keeps a job for it until the old
// identity has left every Raft group, so the old data is kept until that job has ended.
void Renewal::Tend(const topology::Topology& now, const Uuid& self) {
  if (now.cluster_id != before_->cluster_id) {
    is_in_progress_ = false;
    return logger_.Write(
        WarningLine("the folder DAMAGED is of another cluster, and is kept: move it away",
                    {{"data_dir", dir_.path()}}));
  }
  const topology::Member* member = now.Find(self);
  if (member == nullptr || member->state != topology::MemberState::kActive) return;
  if (now.FindJobOf(member->id) != nullptr) return;
  is_in_progress_ = false;
  deleting_ = std::async(std::launch::async, [this] {
    const Status deleted = dir_.DeleteSetAside();
    logger_.Write({deleted.ok() ? LogLevel::kInfo : LogLevel::kError,
                   "daemon",
                   deleted.ok() ? "everything is copied anew, the damaged data is deleted"
                                : "the damaged data is not deleted: " + Message(deleted),
                   {}});
  });
}

}  // namespace kvd::daemon

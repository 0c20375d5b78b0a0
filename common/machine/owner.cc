#include "common/machine/owner.h"

#include <dirent.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>

namespace kvd::machine {
namespace {

constexpr uid_t kRoot = 0;

// If root owns the entry `name` of `folder`, transfers it to the folder's owner. That user could
// add a symlink or move the folder in order to gain ownership of some other file. This function
// therefore works relative to the folder's descriptor, and follows no symlink.
void Leave(int folder, const char* name) {
  struct stat around {};
  struct stat made {};
  if (fstat(folder, &around) != 0 || around.st_uid == kRoot) return;
  if (fstatat(folder, name, &made, AT_SYMLINK_NOFOLLOW) != 0 || made.st_uid != kRoot) return;
  if (S_ISREG(made.st_mode) && made.st_nlink > 1) return;  // May be a hard link to an outside file.
  if (fchownat(folder, name, around.st_uid, around.st_gid, AT_SYMLINK_NOFOLLOW) != 0) return;
  // Undo the change if root loses access, which can happen in a container.
  if (S_ISLNK(made.st_mode) || faccessat(folder, name, R_OK | W_OK, AT_EACCESS) == 0) return;
  (void)!fchownat(folder, name, made.st_uid, made.st_gid, AT_SYMLINK_NOFOLLOW);
}

// Applies Leave() recursively to the entries of `folder`, and closes that descriptor.
void LeaveAll(int folder) {
  DIR* const entries = fdopendir(folder);
  if (entries == nullptr) return (void)close(folder);
  while (const dirent* entry = readdir(entries)) {
    const std::string_view name = entry->d_name;
    if (name == "." || name == ".." || IsIgnoredEntry(name)) continue;
    Leave(folder, entry->d_name);
    const int within =
        openat(folder, entry->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (within >= 0) LeaveAll(within);
  }
  closedir(entries);
}

}  // namespace

bool IsIgnoredEntry(std::string_view name) {
  constexpr std::array<std::string_view, 15> kNames = {
      "lost+found", "aquota.user", "aquota.group", ".snapshot",       ".snapshots",
      ".zfs",       ".gitkeep",    ".gitignore",   ".keep",           ".placeholder",
      ".DS_Store",  ".Trashes",    ".fseventsd",   ".Spotlight-V100", "System Volume Information",
  };
  constexpr std::array<std::string_view, 3> kBeginnings = {".Trash-", ".nfs", "._"};
  return std::ranges::find(kNames, name) != kNames.end() ||
         std::ranges::any_of(kBeginnings, [&](auto each) { return name.starts_with(each); });
}

void LeaveToOwner(const std::string& path) {
  if (geteuid() != kRoot) return;
  std::filesystem::path made(path);
  if (!made.has_filename()) made = made.parent_path();  // The path ends with a slash.
  const std::string parent = made.parent_path().string();
  const int folder =
      open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return;
  Leave(folder, made.filename().c_str());
  close(folder);
}

void LeaveAllToOwner(const std::string& folder) {
  if (geteuid() != kRoot) return;
  const int fd = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd >= 0) LeaveAll(fd);
}

std::string UserName(unsigned int uid) {
  std::array<char, 4096> text{};
  passwd entry{};
  passwd* found = nullptr;
  if (getpwuid_r(uid, &entry, text.data(), text.size(), &found) != 0 || found == nullptr) {
    return std::to_string(uid);
  }
  return found->pw_name;
}

}  // namespace kvd::machine

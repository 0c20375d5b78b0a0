#include "server/storage/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "common/machine/owner.h"

namespace kvd::storage {
namespace {

StatusCode CodeOf(int error) {
  switch (error) {
    case EACCES:
    case EPERM:
    case EROFS:
    case ENOTDIR:
    case EISDIR:
    case EEXIST:
    case ELOOP:
    case ENAMETOOLONG:
      return StatusCode::kPermissionDenied;
    case ENOENT:
      return StatusCode::kNotFound;
    case ENOSPC:
    case EDQUOT:
      return StatusCode::kResourceExhausted;
    default:
      return StatusCode::kInternal;
  }
}

Status ErrorStatus(std::string_view doing, int error) {
  return MakeStatus(CodeOf(error),
                    fmt::format("{}: {}", doing, std::generic_category().message(error)));
}

std::string ParentOf(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path().string();
  return parent.empty() ? "." : parent;
}

// Creates and syncs a file with the owner and mode given in `like`.
Status WriteLike(const struct stat& like, const std::string& path, std::string_view bytes) {
  const FileHandle file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kFileMode));
  if (!file.ok()) return ErrnoStatus("create " + path);
  if (fchown(file.get(), like.st_uid, like.st_gid) != 0) return ErrnoStatus("chown " + path);
  if (fchmod(file.get(), like.st_mode & ALLPERMS) != 0) return ErrnoStatus("chmod " + path);
  KVD_RETURN_IF_ERROR(WriteAll(file.get(), bytes, path));
  return fsync(file.get()) == 0 ? OkStatus() : ErrnoStatus("fsync " + path);
}

}  // namespace

Status ErrnoStatus(std::string_view doing) {
  return ErrorStatus(doing, errno);
}

FileHandle::~FileHandle() {
  if (fd_ >= 0) close(fd_);
}

StatusOr<std::string> ReadFile(const std::string& path) {
  const FileHandle file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return ErrnoStatus("open " + path);
  std::string bytes;
  struct stat info {};
  if (fstat(file.get(), &info) == 0) bytes.reserve(static_cast<size_t>(info.st_size));
  std::string chunk(size_t{64} << 10U, '\0');
  while (true) {
    const ssize_t got = read(file.get(), chunk.data(), chunk.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return ErrnoStatus("read " + path);
    if (got == 0) return bytes;
    bytes.append(chunk, 0, static_cast<size_t>(got));
  }
}

Status WriteAll(int fd, std::string_view bytes, const std::string& path) {
  while (!bytes.empty()) {
    const ssize_t put = write(fd, bytes.data(), bytes.size());
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return ErrnoStatus("write " + path);
    bytes.remove_prefix(static_cast<size_t>(put));
  }
  return OkStatus();
}

Status ReplaceFile(const std::string& path, std::string_view bytes) {
  const std::string temporary = path + ".tmp";
  {
    const FileHandle file(
        open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kFileMode));
    if (!file.ok()) return ErrnoStatus("create " + temporary);
    machine::LeaveToOwner(temporary);
    KVD_RETURN_IF_ERROR(WriteAll(file.get(), bytes, temporary));
    if (fsync(file.get()) != 0) return ErrnoStatus("fsync " + temporary);
  }
  if (rename(temporary.c_str(), path.c_str()) != 0) {
    return ErrnoStatus(fmt::format("rename {} to {}", temporary, path));
  }
  return SyncFolder(ParentOf(path));
}

Status ReplaceKeptFile(const std::string& path, std::string_view bytes) {
  std::error_code error;
  const std::string file = std::filesystem::canonical(path, error).string();
  if (error) return ErrorStatus("find " + path, error.value());
  struct stat like {};
  if (stat(file.c_str(), &like) != 0) return ErrnoStatus("find " + file);
  const std::string temporary = file + ".tmp";
  unlink(temporary.c_str());  // A crashed process may have left this file.
  Status replaced = WriteLike(like, temporary, bytes);
  if (replaced.ok() && rename(temporary.c_str(), file.c_str()) != 0) {
    replaced = ErrnoStatus(fmt::format("rename {} to {}", temporary, file));
  }
  if (replaced.ok()) return SyncFolder(ParentOf(file));
  unlink(temporary.c_str());
  return replaced;
}

Status RemoveFile(const std::string& path) {
  // Sync the folder even if the file is gone, because a process may have removed it and then
  // crashed before syncing.
  if (unlink(path.c_str()) != 0 && errno != ENOENT) return ErrnoStatus("remove " + path);
  return SyncFolder(ParentOf(path));
}

Status SyncFolder(const std::string& path) {
  const FileHandle folder(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder.ok()) return ErrnoStatus("open " + path);
  if (fsync(folder.get()) != 0) return ErrnoStatus("fsync " + path);
  return OkStatus();
}

StatusOr<std::vector<std::string>> ListFolder(const std::string& path) {
  std::error_code error;
  std::filesystem::directory_iterator it(path, error);
  std::vector<std::string> names;
  for (; !error && it != std::filesystem::directory_iterator(); it.increment(error)) {
    names.push_back(it->path().filename().string());
  }
  if (error) return ErrorStatus("list " + path, error.value());
  std::ranges::sort(names);
  return names;
}

StatusOr<Volume> VolumeOf(const std::string& path) {
  struct statvfs disk {};
  if (statvfs(path.c_str(), &disk) != 0) return ErrnoStatus("measure " + path);
  const uint64_t block = disk.f_frsize;
  constexpr uint64_t kFewInodes = 32;  // A flush or a compaction creates several files.
  // A file system without a fixed number of inodes, such as Btrfs, reports 0 in all.
  return Volume{.free_bytes = disk.f_bavail * block,
                .capacity_bytes = disk.f_blocks * block,
                .lacks_inodes = disk.f_files != 0 && disk.f_favail < kFewInodes};
}

uint64_t FolderBytes(const std::string& path) {
  std::error_code error;
  std::filesystem::directory_iterator it(path, error);
  uint64_t bytes = 0;
  for (; !error && it != std::filesystem::directory_iterator(); it.increment(error)) {
    std::error_code gone;  // Ignored: a running database may delete the file at any time.
    const auto size = it->file_size(gone);
    if (!gone) bytes += size;
  }
  return bytes;
}

}  // namespace kvd::storage

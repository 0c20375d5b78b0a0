#include "server/storage/reserve.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "common/bytes.h"
#include "common/check.h"
#include "common/machine/owner.h"
#include "server/storage/files.h"

namespace kvd::storage {
namespace {

constexpr uint64_t kStatBlock = 512;  // The unit of st_blocks on every file system.

// The file's size without holes; 0 if the file does not exist.
uint64_t AllocatedBytes(const std::string& path) {
  struct stat info {};
  if (stat(path.c_str(), &info) != 0) return 0;
  return std::min(static_cast<uint64_t>(info.st_size),
                  static_cast<uint64_t>(info.st_blocks) * kStatBlock);
}

Status Allocate(const std::string& path, uint64_t bytes) {
  const FileHandle file(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, kFileMode));
  if (!file.ok()) return ErrnoStatus("create " + path);
  machine::LeaveToOwner(path);
  int error = EINTR;
  while (error == EINTR) error = posix_fallocate(file.get(), 0, static_cast<off_t>(bytes));
  errno = error;  // posix_fallocate() returns the error and does not set errno.
  if (error != 0) return ErrnoStatus(fmt::format("allocate {} in {}", FormatBytes(bytes), path));
  if (fsync(file.get()) != 0) return ErrnoStatus("fsync " + path);
  return OkStatus();
}

}  // namespace

Reserve::Reserve(const std::string& folder, uint64_t bytes)
    : path_((std::filesystem::path(folder) / "RESERVE").string()),
      folder_(folder),
      bytes_(bytes),
      held_bytes_(AllocatedBytes(path_)) {
  KVD_CHECK_OP(>, bytes, uint64_t{0});
}

Status Reserve::Take(uint64_t keep_free) {
  if (held()) return OkStatus();
  KVD_ASSIGN_OR_RETURN(const Volume disk, VolumeOf(folder_));
  const uint64_t free = disk.free_bytes;
  const uint64_t missing = bytes_ - held_bytes_;
  if (free < missing || free - missing < keep_free) {
    return MakeStatus(
        StatusCode::kResourceExhausted,
        fmt::format("reserve {} in {}: the disk has {} free, and {} are to stay "
                    "free; make room on it",
                    FormatBytes(bytes_), path_, FormatBytes(free), FormatBytes(keep_free)));
  }
  if (const Status allocated = Allocate(path_, bytes_); !allocated.ok()) {
    // Allocation failed. Free the partial reserve: other files need that space now.
    const Status released = Release();
    return released.ok() ? allocated : released;
  }
  KVD_RETURN_IF_ERROR(SyncFolder(folder_));
  held_bytes_ = bytes_;
  return OkStatus();
}

Status Reserve::Release() {
  held_bytes_ = 0;
  return RemoveFile(path_);
}

}  // namespace kvd::storage

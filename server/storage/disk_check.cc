#include "server/storage/disk_check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "server/storage/files.h"

namespace kvd::storage {
namespace {

Status CannotRead(const std::string& path) {
  const int error = errno;
  Status status = ErrnoStatus("read " + path);
  if (error == ENOENT) return status;
  const bool is_of_process = std::ranges::count(kResourceErrors, error) > 0;
  return MakeStatus(is_of_process ? StatusCode::kUnavailable : StatusCode::kDataLoss,
                    Message(status));
}

}  // namespace

StatusOr<std::string> ReadFromDisk(const std::string& path, uint64_t offset, uint64_t max_bytes) {
  const FileHandle file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat info {};
  if (!file.ok() || fstat(file.get(), &info) != 0) return CannotRead(path);
  const auto size = static_cast<uint64_t>(info.st_size);
  std::string bytes(std::min(max_bytes, size - std::min(size, offset)), '\0');
  (void)posix_fadvise(file.get(), static_cast<off_t>(offset), static_cast<off_t>(bytes.size()),
                      POSIX_FADV_DONTNEED);
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t got = pread(file.get(), bytes.data() + done, bytes.size() - done,
                              static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return CannotRead(path);
    if (got == 0) bytes.resize(done);
    done += static_cast<size_t>(got);
  }
  return bytes;
}

}  // namespace kvd::storage

#include "server/storage/disk_check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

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

ReadOnlyFile::ReadOnlyFile(std::string path)
    : path_(std::move(path)), file_(open(path_.c_str(), O_RDONLY | O_CLOEXEC)) {
  struct stat info {};
  if (!file_.ok() || fstat(file_.get(), &info) != 0) status_ = CannotRead(path_);
  size_ = static_cast<uint64_t>(info.st_size);
}

uint64_t ReadOnlyFile::BytesAt(uint64_t offset, uint64_t max_bytes) const {
  return std::min(max_bytes, size_ - std::min(size_, offset));
}

void ReadOnlyFile::Evict(uint64_t offset, uint64_t max_bytes) const {
  (void)posix_fadvise(file_.get(), static_cast<off_t>(offset),
                      static_cast<off_t>(BytesAt(offset, max_bytes)), POSIX_FADV_DONTNEED);
}

void ReadOnlyFile::Prefetch() const {
  constexpr off_t kStepBytes = 128 << 10;  // Linux may ignore the rest of a larger request.
  for (off_t offset = 0; offset < static_cast<off_t>(size_); offset += kStepBytes) {
    (void)posix_fadvise(file_.get(), offset, kStepBytes, POSIX_FADV_WILLNEED);
  }
}

StatusOr<std::string> ReadOnlyFile::Read(uint64_t offset, uint64_t max_bytes) const {
  if (!status_.ok()) return status_;
  std::string bytes(BytesAt(offset, max_bytes), '\0');
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t got = pread(file_.get(), bytes.data() + done, bytes.size() - done,
                              static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return CannotRead(path_);
    if (got == 0) bytes.resize(done);
    done += static_cast<size_t>(got);
  }
  return bytes;
}

StatusOr<std::string> ReadFromDisk(const std::string& path, uint64_t offset, uint64_t max_bytes) {
  const ReadOnlyFile file(path);
  file.Evict(offset, max_bytes);
  return file.Read(offset, max_bytes);
}

}  // namespace kvd::storage

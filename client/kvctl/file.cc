#include "client/kvctl/file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cctype>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

namespace kvd::kvctl {
namespace {

Status StatusOfCall(int result, std::string_view verb, const std::string& name) {
  if (result >= 0) return OkStatus();
  const Status error = ErrnoStatus(errno);
  return Annotate(error, std::string(verb) + " " + name);
}

}  // namespace

Status ErrnoStatus(int error) {
  std::string text = std::generic_category().message(error);
  text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return MakeStatus(error == EPIPE ? StatusCode::kCancelled : StatusCode::kUnknown, text);
}

Status WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return ErrnoStatus(errno);
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return OkStatus();
}

StatusOr<std::string> ReadChunk(int fd, const std::string& name) {
  std::string bytes(64 * 1024, '\0');
  const ssize_t got = TEMP_FAILURE_RETRY(read(fd, bytes.data(), bytes.size()));
  KVD_RETURN_IF_ERROR(StatusOfCall(static_cast<int>(got), "read", name));
  bytes.resize(static_cast<size_t>(got));
  return bytes;
}

File::~File() {
  if (is_open()) close(fd_);
}

Status File::Open(const std::string& name, int flags) {
  name_ = name;
  fd_ = open(name.c_str(), flags | O_CLOEXEC, 0600);
  return StatusOfCall(fd_, flags == O_RDONLY ? "read" : "write", name);
}

Status File::Lock() {
  // Some file systems have no locks.
  if (flock(fd_, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return OkStatus();
  return MakeStatus(StatusCode::kUnavailable,
                    "another process writes " + name_ + "; wait for it, or name another file");
}

Status File::Write(std::string_view bytes) {
  return Annotate(WriteAll(fd_, bytes), "write " + name_);
}

Status File::Truncate(uint64_t bytes) {
  return StatusOfCall(ftruncate(fd_, static_cast<off_t>(bytes)), "write", name_);
}

Status File::Sync() {
  return StatusOfCall(fdatasync(fd_), "write", name_);
}

Status File::CommitAs(const std::string& name) {
  KVD_RETURN_IF_ERROR(Sync());
  return StatusOfCall(std::rename(name_.c_str(), name.c_str()), "write", name);
}

uint64_t SizeOfFile(const std::string& name) {
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(name, error);
  return error ? 0 : size;
}

}  // namespace kvd::kvctl

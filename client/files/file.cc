#include "client/files/file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "common/machine/owner.h"

namespace kvd::files {
namespace {

Status StatusOfCall(int result, std::string_view verb, const std::string& name) {
  if (result >= 0) return OkStatus();
  const Status error = ErrnoStatus(errno);
  return Annotate(error, std::string(verb) + " " + name);
}

StatusCode CodeOfErrno(int error) {
  if (error == EPIPE) return StatusCode::kCancelled;
  if (error == ENOSPC || error == EDQUOT) return StatusCode::kResourceExhausted;
  return error == ENOENT ? StatusCode::kNotFound : StatusCode::kUnknown;
}

// Returns whether to retry a read or write that just failed. If it failed because another program
// made `fd` non-blocking, first waits until `fd` is ready.
bool AwaitIfBusy(int fd, int16_t event) {
  if (errno != EAGAIN) return errno == EINTR;
  pollfd ready{.fd = fd, .events = event, .revents = 0};
  return poll(&ready, 1, /*timeout=*/-1) >= 0 || errno == EINTR;
}

// Moves `from` to `to` by copying, because a file that is a mount point cannot be renamed over.
Status MoveIntoMount(const std::string& from, const std::string& to) {
  File source;
  File target;
  KVD_RETURN_IF_ERROR(source.Open(from, O_RDONLY));
  KVD_RETURN_IF_ERROR(target.Open(to, O_WRONLY | O_TRUNC));
  while (true) {
    KVD_ASSIGN_OR_RETURN(const std::string bytes, source.ReadSome());
    if (bytes.empty()) break;
    KVD_RETURN_IF_ERROR(target.Write(bytes));
  }
  KVD_RETURN_IF_ERROR(target.Finish());
  return StatusOfCall(unlink(from.c_str()), "remove", from);
}

}  // namespace

Status ErrnoStatus(int error) {
  std::string text = std::generic_category().message(error);
  text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return MakeStatus(CodeOfErrno(error), text);
}

Status WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written < 0 && AwaitIfBusy(fd, POLLOUT)) continue;
    if (written < 0) return ErrnoStatus(errno);
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return OkStatus();
}

Status FinishWriting(int fd, const std::string& name) {
  struct stat info {};
  KVD_RETURN_IF_ERROR(StatusOfCall(fstat(fd, &info), "write", name));
  if (!S_ISREG(info.st_mode)) return OkStatus();
  KVD_RETURN_IF_ERROR(StatusOfCall(fdatasync(fd) == 0 || errno == EINVAL ? 0 : -1, "write", name));
  // Some file systems report write errors only on close(). Close a duplicate of `fd` to get those
  // errors, because closing `fd` itself would release the file's lock.
  const int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
  return StatusOfCall(copy < 0 ? copy : close(copy), "write", name);
}

StatusOr<std::string> ReadChunk(int fd, const std::string& name) {
  std::string bytes(64 * 1024, '\0');
  ssize_t got = 0;
  do {
    got = read(fd, bytes.data(), bytes.size());
  } while (got < 0 && AwaitIfBusy(fd, POLLIN));
  KVD_RETURN_IF_ERROR(StatusOfCall(static_cast<int>(got), "read", name));
  bytes.resize(static_cast<size_t>(got));
  return bytes;
}

File::~File() {
  if (is_open()) close(fd_);
}

Status File::Open(const std::string& name, int flags, mode_t mode) {
  name_ = name;
  fd_ = open(name.c_str(), flags | O_CLOEXEC, mode);
  return StatusOfCall(fd_, (flags & O_ACCMODE) == O_RDONLY ? "read" : "write", name);
}

Status File::OpenTemporary() {
  const char* folder = std::getenv("TMPDIR");
  name_ = std::string(folder == nullptr || *folder == '\0' ? "/tmp" : folder) + "/kvctl-XXXXXX";
  fd_ = mkostemp(name_.data(), O_CLOEXEC);
  KVD_RETURN_IF_ERROR(StatusOfCall(fd_, "write", name_));
  return StatusOfCall(unlink(name_.c_str()), "write", name_);
}

Status File::Lock(LockMode mode) {
  const int operation = mode == LockMode::kShared ? LOCK_SH : LOCK_EX;
  // Only a conflict counts as an error, because some file systems do not support locks.
  if (flock(fd_, operation | LOCK_NB) == 0 || errno != EWOULDBLOCK) return OkStatus();
  return MakeStatus(StatusCode::kUnavailable,
                    "another process writes " + name_ + "; wait for it, or name another file");
}

Status File::Write(std::string_view bytes) {
  return Annotate(WriteAll(fd_, bytes), "write " + name_);
}

Status File::Truncate(uint64_t bytes) {
  return StatusOfCall(ftruncate(fd_, static_cast<off_t>(bytes)), "write", name_);
}

Status File::Rewind() {
  return StatusOfCall(static_cast<int>(lseek(fd_, 0, SEEK_SET)), "read", name_);
}

Status File::MakeWorldReadable() {
  return StatusOfCall(fchmod(fd_, 0644), "write", name_);
}

Status File::Sync() {
  return StatusOfCall(fdatasync(fd_), "write", name_);
}

Status File::CommitAs(const std::string& name) {
  KVD_RETURN_IF_ERROR(Finish());
  const int renamed = std::rename(name_.c_str(), name.c_str());
  if (renamed != 0 && errno == EBUSY) return MoveIntoMount(name_, name);
  return StatusOfCall(renamed, "write", name);
}

Status SyncFolder(const std::string& name) {
  const int fd = open(name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  KVD_RETURN_IF_ERROR(StatusOfCall(fd, "sync", name));
  // EINVAL is ignored, because some file systems cannot sync a folder.
  Status synced = StatusOfCall(fsync(fd) == 0 || errno == EINVAL ? 0 : -1, "sync", name);
  close(fd);
  return synced;
}

Status SyncFolderOf(const std::string& name) {
  const std::filesystem::path path(name);
  const std::string folder = path.has_parent_path() ? path.parent_path() : ".";
  return access(folder.c_str(), R_OK) == 0 ? SyncFolder(folder) : OkStatus();
}

Status MakeFolders(const std::string& folder, mode_t mode) {
  if (folder.empty() || access(folder.c_str(), F_OK) == 0) return OkStatus();
  KVD_RETURN_IF_ERROR(MakeFolders(std::filesystem::path(folder).parent_path(), mode));
  const bool exists = mkdir(folder.c_str(), mode) == 0 || errno == EEXIST;
  KVD_RETURN_IF_ERROR(StatusOfCall(exists ? 0 : -1, "create", folder));
  machine::LeaveToOwner(folder);
  return SyncFolderOf(folder);
}

Status WriteFile(const std::string& name, std::string_view bytes) {
  File file;
  KVD_RETURN_IF_ERROR(file.Open(name, O_WRONLY | O_CREAT | O_TRUNC, 0666));
  KVD_RETURN_IF_ERROR(file.Write(bytes));
  KVD_RETURN_IF_ERROR(file.Finish());
  return SyncFolderOf(name);
}

Status ReplaceFile(const std::string& name, std::string_view bytes, Readers readers,
                   const std::string& suffix) {
  const std::string draft = name + suffix;
  std::remove(draft.c_str());
  File file;
  KVD_RETURN_IF_ERROR(
      file.Open(draft, O_WRONLY | O_CREAT | O_EXCL, readers == Readers::kByUmask ? 0666 : 0600));
  if (readers == Readers::kEverybody) KVD_RETURN_IF_ERROR(file.MakeWorldReadable());
  KVD_RETURN_IF_ERROR(file.Write(bytes));
  KVD_RETURN_IF_ERROR(file.CommitAs(name));
  return SyncFolderOf(name);
}

uint64_t SizeOfFile(const std::string& name) {
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(name, error);
  return error ? 0 : size;
}

}  // namespace kvd::files

// Local files of kvctl: exports, imports and backups.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::files {

// Converts errno to a status such as "no space left on device". EPIPE is kCancelled, a full disk is
// kResourceExhausted, and a missing file is kNotFound.
[[nodiscard]] Status ErrnoStatus(int error);

[[nodiscard]] Status WriteAll(int fd, std::string_view bytes);

// Makes what was written to a file durable, and reports the errors that a file system keeps until
// the file is closed, as mounts of object stores do. Does nothing to a pipe or a device.
[[nodiscard]] Status FinishWriting(int fd, const std::string& name);

// Reads up to 64 KiB; empty at the end of the file. `name` is used in errors.
[[nodiscard]] StatusOr<std::string> ReadChunk(int fd, const std::string& name);

// Owns the descriptor of an open file. Error messages include the file's name.
class File {
 public:
  File() = default;
  ~File();
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  // Takes the flags of open(2). A new file has mode 0600. REQUIRES: !is_open().
  [[nodiscard]] Status Open(const std::string& name, int flags);
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }

  // Opens a new file without a name in $TMPDIR, for writing and reading.
  [[nodiscard]] Status OpenTemporary();

  // Locks the file until this object is destroyed. Fails with kUnavailable if another process holds
  // a conflicting lock.
  enum class LockMode : uint8_t { kExclusive, kShared };
  [[nodiscard]] Status Lock(LockMode mode = LockMode::kExclusive);

  [[nodiscard]] StatusOr<std::string> ReadSome() { return ReadChunk(fd_, name_); }
  [[nodiscard]] Status Write(std::string_view bytes);
  [[nodiscard]] Status Truncate(uint64_t bytes);
  [[nodiscard]] Status Rewind();
  [[nodiscard]] Status Sync();
  [[nodiscard]] Status MakeWorldReadable();

  // Calls FinishWriting(). Nothing may be written afterwards.
  [[nodiscard]] Status Finish() { return FinishWriting(fd_, name_); }

  // Finishes this file and atomically renames it to `name`. If `name` is a mount point, it is
  // overwritten in place instead.
  [[nodiscard]] Status CommitAs(const std::string& name);

 private:
  int fd_ = -1;
  std::string name_;
};

// Calls fsync() on a folder, so that creating, renaming and removing its files is durable.
[[nodiscard]] Status SyncFolder(const std::string& name);

// The size of a regular file; 0 for anything else.
[[nodiscard]] uint64_t SizeOfFile(const std::string& name);

}  // namespace kvd::files

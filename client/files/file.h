// Local files of kvctl. A file that a command reports as written must survive a power cut, so its
// bytes are synced, and so are its name and the names of new folders above it.
//
// Threading: confined to the main thread.
#pragma once

#include <sys/types.h>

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

  // Takes the flags of open(2), and its mode for a new file. REQUIRES: !is_open().
  [[nodiscard]] Status Open(const std::string& name, int flags, mode_t mode = 0600);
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

// Syncs the folder that holds `name`, unless that folder is write-only and so cannot be opened.
[[nodiscard]] Status SyncFolderOf(const std::string& name);

// Creates a folder and its missing parents durably. Root leaves them to the parent's owner.
[[nodiscard]] Status MakeFolders(const std::string& folder, mode_t mode = 0777);

// Writes a file, a pipe or a device in place, and durably. After a failure it holds nothing of use.
[[nodiscard]] Status WriteFile(const std::string& name, std::string_view bytes);

// A file of metrics is for everybody, because its collector runs as another user.
enum class Readers : uint8_t { kOwner, kByUmask, kEverybody };

// Replaces a small file durably, so that a reader or a crash finds the old or the new content.
// The draft is `name` with `suffix`. Processes that may write at once need different suffixes.
[[nodiscard]] Status ReplaceFile(const std::string& name, std::string_view bytes, Readers readers,
                                 const std::string& suffix = ".kvctl-tmp");

// The size of a regular file; 0 for anything else.
[[nodiscard]] uint64_t SizeOfFile(const std::string& name);

}  // namespace kvd::files

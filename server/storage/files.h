// File helpers: read, replace atomically, remove. Replacement and removal are durable on return.
// Errors name the path and the cause.
//
// Threading: thread-safe; two calls must not change one path at the same time.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace kvd::storage {

// Converts errno to a Status prefixed with `doing`: PERMISSION_DENIED for a forbidden or unusable
// path, NOT_FOUND for a missing one, RESOURCE_EXHAUSTED for a full disk, otherwise INTERNAL.
[[nodiscard]] Status ErrnoStatus(std::string_view doing);

// Owns a file descriptor and closes it on destruction. -1 means none.
class FileHandle {
 public:
  explicit FileHandle(int fd) : fd_(fd) {}
  ~FileHandle();
  FileHandle(const FileHandle&) = delete;
  FileHandle& operator=(const FileHandle&) = delete;

  [[nodiscard]] int get() const { return fd_; }
  [[nodiscard]] bool ok() const { return fd_ >= 0; }

 private:
  int fd_;
};

// The mode of every file that this module creates: only the daemon's user has access.
inline constexpr mode_t kFileMode = 0600;

// Returns the whole content of the file at `path`; NOT_FOUND if there is no such file.
[[nodiscard]] StatusOr<std::string> ReadFile(const std::string& path);

[[nodiscard]] Status WriteAll(int fd, std::string_view bytes, const std::string& path);

// Atomically replaces the content of `path`, even across a crash: writes `path`.tmp, syncs it,
// renames it and syncs the folder.
[[nodiscard]] Status ReplaceFile(const std::string& path, std::string_view bytes);

// Like ReplaceFile(), for an existing file that users maintain. Preserves its owner and mode. If
// `path` is a symbolic link, the link's target is replaced.
[[nodiscard]] Status ReplaceKeptFile(const std::string& path, std::string_view bytes);

// Removes the file durably. Succeeds if the file does not exist.
[[nodiscard]] Status RemoveFile(const std::string& path);

// Makes the creation, renaming and removal of files in `path` durable.
[[nodiscard]] Status SyncFolder(const std::string& path);

// The names in a folder, sorted, without "." and "..". NOT_FOUND if there is no such folder.
[[nodiscard]] StatusOr<std::vector<std::string>> ListFolder(const std::string& path);

struct Volume {
  uint64_t free_bytes = 0;  // Available to this process, without the blocks reserved for root.
  uint64_t capacity_bytes = 0;
  bool lacks_inodes = false;  // Hardly any further file can be created, whatever space is free.
};
[[nodiscard]] StatusOr<Volume> VolumeOf(const std::string& path);

// The total size of the files in a folder, without subfolders; 0 if the folder cannot be read.
[[nodiscard]] uint64_t FolderBytes(const std::string& path);

}  // namespace kvd::storage

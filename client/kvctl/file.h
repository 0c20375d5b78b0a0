// Local files that are too large to be read or written at once.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::kvctl {

// "no space left on device". A reader that went away is kCancelled.
[[nodiscard]] Status ErrnoStatus(int error);

[[nodiscard]] Status WriteAll(int fd, std::string_view bytes);

// The next bytes, 64 KiB at most; empty at the end. `name` is for the error.
[[nodiscard]] StatusOr<std::string> ReadChunk(int fd, const std::string& name);

// Errors name the file.
class File {
 public:
  File() = default;
  ~File();
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  // With the flags of open(2). Only its owner may read a new file. REQUIRES: !is_open().
  [[nodiscard]] Status Open(const std::string& name, int flags);
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }

  // Fails if another process has locked the file. The lock ends with this object.
  [[nodiscard]] Status Lock();

  [[nodiscard]] StatusOr<std::string> ReadSome() { return ReadChunk(fd_, name_); }
  [[nodiscard]] Status Write(std::string_view bytes);
  [[nodiscard]] Status Truncate(uint64_t bytes);
  [[nodiscard]] Status Sync();

  // Makes the content durable, and then replaces the file `name` in one step.
  [[nodiscard]] Status CommitAs(const std::string& name);

 private:
  int fd_ = -1;
  std::string name_;
};

// The size of a regular file; 0 for anything else.
[[nodiscard]] uint64_t SizeOfFile(const std::string& name);

}  // namespace kvd::kvctl

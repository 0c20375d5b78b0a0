// What all checks of stored files share: reading from the disk itself, and telling damage from
// errors that say nothing about the file.
//
// Threading: thread-safe.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <limits>
#include <string>

#include "common/status.h"
#include "server/storage/files.h"

namespace kvd::storage {

// The values of errno by which the process, and not the file, is at fault.
inline constexpr std::array kResourceErrors = {EMFILE, ENFILE, ENOMEM};

// Whether errno reports a bad sector, or corruption that the disk or the file system has detected.
[[nodiscard]] constexpr bool IsMediaError(int error) {
  return error == EIO || error == EBADMSG || error == EUCLEAN || error == ENODATA ||
         error == EILSEQ;
}

// A file that may be damaged. Errors are NOT_FOUND for a missing file, UNAVAILABLE for
// kResourceErrors, and otherwise DATA_LOSS.
class ReadOnlyFile {
 public:
  explicit ReadOnlyFile(std::string path);

  // Reads up to `max_bytes` at `offset`. Fails also if the file could not be opened.
  [[nodiscard]] StatusOr<std::string> Read(uint64_t offset, uint64_t max_bytes) const;

  // Evict() drops bytes from the kernel's cache. Prefetch() begins to read the whole file into it.
  void Evict(uint64_t offset, uint64_t max_bytes) const;
  void Prefetch() const;

  // The result of opening the file, and its size at that time.
  [[nodiscard]] const Status& status() const { return status_; }
  [[nodiscard]] uint64_t size() const { return size_; }

 private:
  [[nodiscard]] uint64_t BytesAt(uint64_t offset, uint64_t max_bytes) const;

  const std::string path_;
  const FileHandle file_;
  Status status_;
  uint64_t size_ = 0;
};

// Reads up to `max_bytes` at `offset`, after evicting them. Errors are those of ReadOnlyFile.
[[nodiscard]] StatusOr<std::string> ReadFromDisk(
    const std::string& path, uint64_t offset = 0,
    uint64_t max_bytes = std::numeric_limits<uint64_t>::max());

}  // namespace kvd::storage

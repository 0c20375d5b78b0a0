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

namespace kvd::storage {

// The values of errno by which the process, and not the file, is at fault.
inline constexpr std::array kResourceErrors = {EMFILE, ENFILE, ENOMEM};

// Whether errno reports a bad sector, or corruption that the disk or the file system has detected.
[[nodiscard]] constexpr bool IsMediaError(int error) {
  return error == EIO || error == EBADMSG || error == EUCLEAN || error == ENODATA ||
         error == EILSEQ;
}

// Reads up to `max_bytes` at `offset`, after evicting them from the kernel's cache. Fails with
// NOT_FOUND for a missing file, UNAVAILABLE for kResourceErrors, and otherwise DATA_LOSS.
[[nodiscard]] StatusOr<std::string> ReadFromDisk(
    const std::string& path, uint64_t offset = 0,
    uint64_t max_bytes = std::numeric_limits<uint64_t>::max());

}  // namespace kvd::storage

// Disk space reserved in a file without content. The file is deleted when the disk is full, so that
// votes and deletes can still be written, and is created again when there is space.
//
//   RESERVE   in the data directory, with all of its blocks allocated
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"

namespace kvd::storage {

class Reserve {
 public:
  // Adopts an existing reserve file in the data directory `folder`, even if the file is smaller
  // than `bytes`. Allocates nothing.
  Reserve(const std::string& folder, uint64_t bytes);

  // Allocates the missing part of the reserve, durable on return. Fails with RESOURCE_EXHAUSTED and
  // allocates nothing if less than `keep_free` bytes would remain free. Other errors as in files.h.
  [[nodiscard]] Status Take(uint64_t keep_free = 0);

  // Deletes the reserve file, durable on return. No-op if there is none.
  [[nodiscard]] Status Release();

  // Whether the reserve is fully allocated.
  [[nodiscard]] bool held() const { return held_bytes_ >= bytes_; }
  [[nodiscard]] uint64_t held_bytes() const { return held_bytes_; }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }

 private:
  const std::string path_;
  const std::string folder_;
  const uint64_t bytes_;
  uint64_t held_bytes_;
};

}  // namespace kvd::storage

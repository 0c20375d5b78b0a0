// Buffers bytes until the caller knows that it needs them. The first bytes stay in memory, and the
// rest goes to an unnamed temporary file.
//
// Threading: confined to one thread.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "client/files/file.h"
#include "common/status.h"

namespace kvd::backup {

using ByteSink = std::function<Status(std::string_view)>;

class Spool {
 public:
  explicit Spool(size_t max_memory = size_t{16} << 20U) : max_memory_(max_memory) {}

  [[nodiscard]] Status Append(std::string_view bytes);

  // Takes out the next bytes; empty at the end. Nothing can be appended afterwards.
  [[nodiscard]] StatusOr<std::string> ReadSome();

  // Passes all buffered bytes to `sink`. Nothing can be appended afterwards.
  [[nodiscard]] Status Drain(const ByteSink& sink);

 private:
  const size_t max_memory_;
  std::string memory_;
  files::File rest_;
  bool is_rewound_ = false;
};

}  // namespace kvd::backup

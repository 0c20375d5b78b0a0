// Holds bytes back until it is known that they are wanted. The first ones stay in memory, and the
// rest goes to a temporary file without a name.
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

  // Nothing can be appended afterwards.
  [[nodiscard]] Status Drain(const ByteSink& sink);

 private:
  const size_t max_memory_;
  std::string memory_;
  files::File rest_;
};

}  // namespace kvd::backup

#include "common/text.h"

#include <fmt/format.h>

namespace kvd {

std::string Plural(uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace kvd

#include "client/codec/lock_value.h"

#include <fmt/format.h>

namespace kvd::client {

std::string LockValue(std::string_view holder, uint64_t random) {
  return fmt::format("{} {:016x}", holder, random);
}

std::string HolderOfLockValue(std::string_view value) {
  constexpr size_t kDigits = 16;
  const size_t space = value.find_last_not_of("0123456789abcdef");
  const bool is_lock =
      space != std::string_view::npos && value[space] == ' ' && value.size() - space - 1 == kDigits;
  return std::string(is_lock ? value.substr(0, space) : value);
}

}  // namespace kvd::client

// The value of a lock's key: the name of the holder, a space, and 16 random hex digits.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvd::client {

[[nodiscard]] std::string LockValue(std::string_view holder, uint64_t random);

// Returns the holder's name. A value of another form is returned whole.
[[nodiscard]] std::string HolderOfLockValue(std::string_view value);

}  // namespace kvd::client

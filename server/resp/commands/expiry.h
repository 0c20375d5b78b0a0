// How commands name the time at which a key expires.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "server/resp/codec/reply.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

struct TimeUnit {
  int64_t ms = 1;
  bool is_absolute = false;  // The time counts from 1970, not from now.
};
inline constexpr TimeUnit kSeconds = {1000, false};
inline constexpr TimeUnit kMillis = {1, false};
inline constexpr TimeUnit kUnixSeconds = {1000, true};
inline constexpr TimeUnit kUnixMillis = {1, true};

// The unit that the keyword EX, PX, EXAT or PXAT stands for.
[[nodiscard]] std::optional<TimeUnit> UnitOf(std::string_view keyword);

// Reads the time of a command that writes a value. It must be positive.
[[nodiscard]] std::variant<Expiry, Reply> ReadExpiry(std::string_view word, TimeUnit unit,
                                                     std::string_view command, UnixMillis now);

}  // namespace kvd::resp

// The keys of an event log. The key with the log's name is a counter that holds the last position.
// Each event is the key NAME/POSITION, where the position has 20 digits, so that the byte order of
// the keys is the order of the events. Other keys below NAME/ are not events.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "common/key_range.h"

namespace kvd {

// The counter is a signed 64-bit number, like the value of any key that can be incremented.
inline constexpr uint64_t kMaxEventPosition = std::numeric_limits<int64_t>::max();

// How much longer the key of an event is than the name of its log.
inline constexpr size_t kEventSuffixBytes = 21;

[[nodiscard]] std::string EventKey(std::string_view log, uint64_t position);

// The keys from event `first` to event `last`, both included. The range may have other keys too.
[[nodiscard]] KeyRange EventRange(std::string_view log, uint64_t first = 1,
                                  uint64_t last = kMaxEventPosition);

struct EventName {
  std::string_view log;  // It points into the key.
  uint64_t position = 0;
};

// Returns nullopt if `key` cannot be the key of an event of any log.
[[nodiscard]] std::optional<EventName> ParseEventKey(std::string_view key);

// Returns nullopt if `key` is not the key of an event of `log`.
[[nodiscard]] std::optional<uint64_t> EventPositionOf(std::string_view key, std::string_view log);

// Returns nullopt if the value of a log's counter is not a decimal number from 0 up.
[[nodiscard]] std::optional<uint64_t> ParseEventCounter(std::string_view value);

}  // namespace kvd

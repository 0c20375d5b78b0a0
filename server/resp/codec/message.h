// A published message, and how the messages of one commit are stored in a value.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"

namespace kvd::resp {

// The TTL of a key with messages.
inline constexpr Duration kMessagesLastFor = std::chrono::minutes(1);

struct Message {
  std::string channel;
  std::string payload;
  bool is_sharded = false;  // It is of SPUBLISH, which has channels of its own.
  std::string key = {};  // Only of a keyspace event, which is never stored: its key's stored name.

  friend bool operator==(const Message&, const Message&) = default;
};

// The layout is a format u8, and for each message: is_sharded u8 | channel | payload. A u32 with
// the length precedes each string.
[[nodiscard]] std::string EncodeMessages(std::span<const Message> messages);

// nullopt if `value` is malformed.
[[nodiscard]] std::optional<std::vector<Message>> DecodeMessages(std::string_view value);

}  // namespace kvd::resp

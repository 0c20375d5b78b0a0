#include "common/event_log.h"

#include <fmt/format.h>

#include <charconv>
#include <system_error>

namespace kvd {

std::string EventKey(std::string_view log, uint64_t position) {
  return fmt::format("{}/{:020}", log, position);
}

KeyRange EventRange(std::string_view log, uint64_t first, uint64_t last) {
  return {EventKey(log, first), EventKey(log, last) + '\0'};
}

std::optional<EventName> ParseEventKey(std::string_view key) {
  if (key.size() <= kEventSuffixBytes) return std::nullopt;
  const size_t slash = key.size() - kEventSuffixBytes;
  if (key[slash] != '/') return std::nullopt;
  const auto position = ParseEventCounter(key.substr(slash + 1));
  if (!position || *position == 0) return std::nullopt;
  return EventName{key.substr(0, slash), *position};
}

std::optional<uint64_t> EventPositionOf(std::string_view key, std::string_view log) {
  if (key.size() != log.size() + kEventSuffixBytes || !key.starts_with(log)) return std::nullopt;
  const auto name = ParseEventKey(key);
  return name ? std::optional(name->position) : std::nullopt;
}

std::optional<uint64_t> ParseEventCounter(std::string_view value) {
  uint64_t number = 0;
  const char* const end = value.data() + value.size();
  const auto [stopped, error] = std::from_chars(value.data(), end, number);
  if (error != std::errc() || stopped != end || number > kMaxEventPosition) return std::nullopt;
  return number;
}

}  // namespace kvd

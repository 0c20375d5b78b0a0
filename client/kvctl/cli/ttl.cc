#include "client/kvctl/cli/ttl.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <ctime>
#include <optional>

#include "client/expiry.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

struct TtlUnit {
  std::string_view name;
  std::chrono::milliseconds length;
};

// The units of a TTL. "ms" must precede "m", because units are matched by prefix.
constexpr auto kTtlUnits = std::to_array<TtlUnit>({
    {"ms", std::chrono::milliseconds(1)},
    {"s", std::chrono::seconds(1)},
    {"m", std::chrono::minutes(1)},
    {"h", std::chrono::hours(1)},
    {"d", std::chrono::days(1)},
    {"w", std::chrono::weeks(1)},
    {"y", client::kMaxTtl / 100},
});

// Removes a number and its unit from the front of `text`, and returns them in milliseconds.
std::optional<double> TakeTtlPart(std::string_view& text) {
  if (text.empty() || text[0] < '0' || text[0] > '9') return std::nullopt;
  double number = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  const auto* unit = std::ranges::find_if(
      kTtlUnits, [&](const TtlUnit& each) { return text.starts_with(each.name); });
  if (unit == kTtlUnits.end()) return std::nullopt;
  text.remove_prefix(unit->name.size());
  if (text.starts_with(' ')) text.remove_prefix(1);
  return number * static_cast<double>(unit->length.count());
}

// Skips a fraction of a second such as ".25", if any, and returns it in whole milliseconds.
UnixMillis TakeFractionOfSecond(const char*& text) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if ((text[0] != '.' && text[0] != ',') || !is_digit(text[1])) return 0;
  ++text;
  UnixMillis millis = 0;
  for (UnixMillis unit = 100; is_digit(*text); unit /= 10, ++text) {
    millis += unit * static_cast<UnixMillis>(*text - '0');
  }
  return millis;
}

}  // namespace

StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text) {
  constexpr std::string_view kOutOfRange = "is out of range: a TTL is 1ms to 100y";
  if (text == "0" || text.starts_with('-')) return config::Refused(text, kOutOfRange);
  double sum = 0;
  std::string_view rest = text;
  do {
    const auto part = TakeTtlPart(rest);
    if (!part) {
      return config::Refused(
          text, "is not a number with a unit (examples: 500ms, 30s, 1h30m, 7d, 2w, 1y)");
    }
    sum += *part;
  } while (!rest.empty());
  if (sum < 1 || sum > static_cast<double>(client::kMaxTtl.count())) {
    return config::Refused(text, kOutOfRange);
  }
  return std::chrono::milliseconds(std::llround(sum));
}

StatusOr<UnixMillis> ParseTimestamp(const std::string& text) {
  std::tm given{};
  const char* end = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &given);
  if (end == nullptr) end = strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &given);
  UnixMillis fraction = 0;
  if (end != nullptr) {
    fraction = TakeFractionOfSecond(end);
    end = strptime(end, text.ends_with("UTC") ? " UTC" : "%z", &given);
  }
  std::tm normal = given;  // timegm() turns February 30 into a day of March.
  const int64_t seconds = timegm(&normal) - given.tm_gmtoff;
  if (end == nullptr || *end != '\0' || normal.tm_mday != given.tm_mday || seconds <= 0) {
    return config::Refused(
        text, "is not a time (examples: 2030-01-31T12:00:00Z, 2030-01-31T13:00:00+01:00)");
  }
  return static_cast<UnixMillis>(seconds) * 1000 + fraction;
}

std::string FormatTimestamp(UnixMillis at) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}Z", fmt::gmtime(static_cast<std::time_t>(at / 1000)));
}

}  // namespace kvd::kvctl

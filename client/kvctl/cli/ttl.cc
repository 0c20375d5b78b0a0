#include "client/kvctl/cli/ttl.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>

#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "client/expiry.h"
#include "common/text.h"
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

// In these formats a space matches any number of blanks or none, and %Ez matches Z or an offset.
constexpr auto kTimestampFormats = std::to_array<const char*>({
    "%E4Y-%m-%dT%H:%M:%E*S %Ez",
    "%E4Y-%m-%d %H:%M:%E*S %Ez",
    "%E4Y-%m-%dT%H:%M %Ez",
    "%E4Y-%m-%d %H:%M %Ez",
});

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
  const std::string normal = absl::StrReplaceAll(text, {{",", "."}, {"UTC", "Z"}});
  for (const char* format : kTimestampFormats) {
    absl::Time time;
    // Abseil accepts the words infinite-past and infinite-future in every format.
    if (absl::ParseTime(format, normal, &time, nullptr) && time >= absl::FromUnixSeconds(1) &&
        time != absl::InfiniteFuture()) {
      return static_cast<UnixMillis>(absl::ToUnixMillis(time));
    }
  }
  return config::Refused(
      text, "is not a time (examples: 2030-01-31T12:00:00Z, 2030-01-31T13:00:00+01:00)");
}

std::string FormatTimestamp(UnixMillis at) {
  return FormatRfc3339(std::chrono::sys_seconds(std::chrono::seconds(at / 1000)));
}

}  // namespace kvd::kvctl

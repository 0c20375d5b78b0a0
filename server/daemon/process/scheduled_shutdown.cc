#include "server/daemon/process/scheduled_shutdown.h"

#include <cstdint>
#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "server/storage/files.h"

namespace kvd::daemon {
namespace {

// How long a machine may take from the beginning of its shutdown until it stops this process.
constexpr std::chrono::minutes kLongestShutdown{10};

// The text has lines such as USEC=1900000000000000 and MODE=reboot. `shutdown -k` only warns the
// users, and its mode begins with "dry-".
std::optional<ScheduledShutdown::Time> TimeOfShutdown(const std::string& text) {
  std::map<std::string, std::string> fields;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    fields.insert(absl::StrSplit(line, absl::MaxSplits('=', 1)));
  }
  constexpr auto kLatest =
      std::chrono::floor<std::chrono::microseconds>(ScheduledShutdown::Time::duration::max() / 2);
  uint64_t micros = 0;
  if (!absl::SimpleAtoi(fields["USEC"], &micros) || std::cmp_greater(micros, kLatest.count()) ||
      fields["MODE"].starts_with("dry-")) {
    return std::nullopt;
  }
  return ScheduledShutdown::Time(std::chrono::microseconds(micros));
}

}  // namespace

// The file disappears when the shutdown is cancelled, but also when it begins.
bool ScheduledShutdown::IsNear(Time now) {
  if (const auto text = storage::ReadFile(path_); text.ok()) {
    due_at_ = TimeOfShutdown(*text);
  } else if (due_at_ && now < *due_at_) {
    due_at_.reset();
  }
  return due_at_ && *due_at_ <= now + kHorizon && now < *due_at_ + kLongestShutdown;
}

}  // namespace kvd::daemon

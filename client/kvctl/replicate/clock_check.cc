#include "client/kvctl/replicate/clock_check.h"

#include <fmt/format.h>

#include <chrono>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/replicate/second_cluster.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kClockAdvice =
    "correct the clocks, and run replicate with --once. A target whose clock was ahead stays "
    "ahead, so found it anew";

}  // namespace

void ClockCheck::OnTargetTime(UnixMillis time) {
  if (lead_ != Duration::zero()) {
    lead_ = LeadOf(time);
    return;
  }
  // What is known of the source's clock may be old, as after a suspend of this machine.
  if (LeadOf(time) == Duration::zero() || !monitor_.ReadSourceClock()) return;
  lead_ = LeadOf(time);
  if (lead_ == Duration::zero()) return;
  monitor_.Warn("CLOCKS_APART",
                fmt::format("the target's clock is {} ahead of the source's, so keys expire that "
                            "much earlier in the copy; {}",
                            FormatAge(lead_), kClockAdvice));
}

void ClockCheck::OnWrite(const KeyChanges& changes) {
  if (lead_ == Duration::zero() || first_lost_) return;
  const UnixMillis now = monitor_.SourceTime().value_or(0);
  for (const auto& [key, change] : changes) {
    if (change.expires_at_ms <= now || change.expires_at_ms > now + Milliseconds(lead_)) continue;
    first_lost_ = key;
    return;
  }
}

Result<> ClockCheck::ReadBack(const KeyChanges& written) {
  const auto lives_on = [&](const KeyChange& change) {
    return change.expires_at_ms > monitor_.SourceTime().value_or(0) + Milliseconds(kClockTolerance);
  };
  std::vector<std::string> keys;
  for (const auto& [key, change] : written) {
    // A collection was read anew, and may rightly be gone.
    if (lives_on(change) && !change.has_parts) keys.push_back(key);
  }
  if (first_lost_ || keys.empty()) return Ok();
  CopySide& target = monitor_.target();
  const auto find_lost = [&]() -> client::Result<std::optional<std::string>> {
    const auto found = target.session.cluster().GetMany(
        keys, {.timeout = monitor_.CallTimeout(), .atomic = false});
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!found[i].ok()) return found[i].error();
      if (!found[i]->entry && lives_on(written.at(keys[i]))) return std::optional(keys[i]);
    }
    return std::optional<std::string>();
  };
  KVD_ASSIGN_OR_RETURN(first_lost_, monitor_.RetrierOf(target).Run(find_lost));
  if (first_lost_ && lead_ == Duration::zero()) {
    monitor_.Warn("CLOCKS_APART", fmt::format("the time of the target's partitions is ahead, so "
                                              "keys expire early in the copy; {}",
                                              kClockAdvice));
  }
  return Ok();
}

Result<> ClockCheck::CheckNoneLost() const {
  if (!first_lost_) return Ok();
  return Failure{.exit_code = ExitCode::kUnsafe,
                 .reason = "CLOCKS_APART",
                 .message = fmt::format("replicate: the copy is not complete. Keys such as {} have "
                                        "expired in the target and live in the source; {}",
                                        ShowKey(*first_lost_), kClockAdvice)};
}

Duration ClockCheck::LeadOf(UnixMillis target_time) const {
  const UnixMillis source_time = monitor_.SourceTime().value_or(target_time);
  if (target_time <= source_time + Milliseconds(kClockTolerance)) return Duration::zero();
  return std::chrono::milliseconds(target_time - source_time);
}

}  // namespace kvd::kvctl

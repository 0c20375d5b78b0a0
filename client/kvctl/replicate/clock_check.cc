#include "client/kvctl/replicate/clock_check.h"

#include <fmt/format.h>

#include <chrono>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/replicate/second_cluster.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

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
                            "much earlier in the copy; correct the clocks, and then run replicate "
                            "with --once to bring those keys back",
                            FormatAge(lead_)));
}

void ClockCheck::OnWrite(const KeyChanges& changes) {
  if (lead_ == Duration::zero() || first_loss_) return;
  const UnixMillis now = monitor_.SourceTime().value_or(0);
  for (const auto& [key, change] : changes) {
    if (change.expires_at_ms <= now || change.expires_at_ms > now + Milliseconds(lead_)) continue;
    first_loss_ = Failure{
        .exit_code = ExitCode::kUnsafe,
        .reason = "CLOCKS_APART",
        .message = fmt::format("replicate: the copy is not complete. Keys such as {} have expired "
                               "in the target, whose clock is {} ahead of the source's; correct "
                               "the clocks, and run it again with --once",
                               ShowKey(key), FormatAge(lead_))};
    return;
  }
}

Result<> ClockCheck::CheckNoneLost() const {
  return first_loss_ ? *first_loss_ : Ok();
}

Duration ClockCheck::LeadOf(UnixMillis target_time) const {
  const UnixMillis source_time = monitor_.SourceTime().value_or(target_time);
  if (target_time <= source_time + Milliseconds(kClockTolerance)) return Duration::zero();
  return std::chrono::milliseconds(target_time - source_time);
}

}  // namespace kvd::kvctl

#include "client/mirror/outage_hold.h"

#include <algorithm>
#include <limits>

namespace kvd::client {
namespace {

constexpr Duration kShortestOutage = std::chrono::seconds(1);

// A key that expires this soon after an outage may not be renewed in time either.
constexpr UnixMillis kOutageMarginMs = 1000;

UnixMillis LatestTimeOf(const WatchUpdate& update) {
  UnixMillis latest = update.as_of_ms;
  for (const auto& [partition, time] : update.times_ms) latest = std::max(latest, time);
  return latest;
}

}  // namespace

void OutageHold::OnUpdate(const WatchUpdate& update, const WatchGap& gap, bool is_holding,
                          Duration now) {
  // A node without a majority goes on reporting progress for a while, but its time stands still.
  stalled_for_ += gap.silent;
  const bool is_outage = gap.broken >= kShortestOutage ||
                         gap.silent >= progress_ + kShortestOutage ||
                         stalled_for_ >= progress_ + 2 * kShortestOutage;
  if (update.as_of_ms != as_of_ || as_of_ == 0) stalled_for_ = {};
  as_of_ = update.as_of_ms;

  // Each hold has a limit of its own. Otherwise a fault that comes and goes, or a watch that never
  // catches up, would freeze the mirror.
  if (!is_holding) hold_ends_at_ = now + kHoldFor;
  if (is_outage) {
    until_ = now + kHoldFor;
    end_time_.reset();
  }
  const bool has_outage_ended = !is_outage || update.caught_up;

  const UnixMillis reported = LatestTimeOf(update);
  if (reported == 0) return;
  if (until_ && !end_time_ && has_outage_ended) {
    // The first response after an outage may still have a time from before it.
    const auto passed = static_cast<UnixMillis>(Milliseconds(now - cluster_time_at_));
    end_time_ = std::max(reported, cluster_time_ == 0 ? 0 : cluster_time_ + passed);
  }
  if (reported > cluster_time_) {
    cluster_time_ = reported;
    cluster_time_at_ = now;
  }
}

std::optional<UnixMillis> OutageHold::AwaitedUpTo(Duration now) const {
  if (!until_ || now >= std::min(*until_, hold_ends_at_)) return std::nullopt;
  return end_time_ ? *end_time_ + kOutageMarginMs : std::numeric_limits<UnixMillis>::max();
}

}  // namespace kvd::client

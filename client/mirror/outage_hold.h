// Decides for how long after an outage a mirror waits for keys that have expired meanwhile. Their
// sessions need a moment to put them again, and a balancer must not see an empty list until then.
// The rules are in proto/README.md, under "The mirror".
//
// Pure: the caller passes the time. Threading: a value.
#pragma once

#include <chrono>
#include <optional>

#include "client/watch.h"
#include "client/watch/watch_gap.h"
#include "common/clock.h"

namespace kvd::client {

class OutageHold {
 public:
  static constexpr Duration kHoldFor = std::chrono::seconds(5);

  // `progress` is as in WatchOptions.
  explicit OutageHold(Duration progress) : progress_(progress) {}

  // Call this for each update. `is_holding` says whether earlier updates are still held back.
  void OnUpdate(const WatchUpdate& update, const WatchGap& gap, bool is_holding, Duration now);

  // The mirror waits for keys whose expiry time is not after the result. nullopt: for none.
  [[nodiscard]] std::optional<UnixMillis> AwaitedUpTo(Duration now) const;

 private:
  Duration progress_;
  std::optional<Duration> until_;       // When the wait after the latest outage ends.
  Duration hold_ends_at_{};             // The limit of the present hold, or of one that begins now.
  std::optional<UnixMillis> end_time_;  // The cluster's time when the outage ended, once known.

  UnixMillis cluster_time_ = 0;  // The latest one that the watch has reported.
  Duration cluster_time_at_{};   // When it did.
  UnixMillis as_of_ = 0;
  Duration stalled_for_{};  // For how long the watch has reported the same `as_of_`.
};

}  // namespace kvd::client

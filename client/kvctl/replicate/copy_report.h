// How far a copy is behind its source, for people, scripts and Prometheus.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"

namespace kvd::kvctl {

// Measures the lag on the source's clock alone. Between readings of that clock, and while the
// source is down, it adds the time that has passed. `now` is the time since the command began.
class CopyLag {
 public:
  void OnSourceTime(UnixMillis time, Duration now);

  // The target has all changes up to `as_of_ms`. 0 is ignored.
  void OnCopied(UnixMillis as_of_ms, Duration now);

  // The target has lost changes, so it is no longer complete up to any time.
  void OnLost(Duration now);

  // Until the copy is complete, the lag is the time since the command began, or since OnLost().
  [[nodiscard]] Duration At(Duration now) const;

  [[nodiscard]] std::optional<UnixMillis> SourceTime(Duration now) const;
  [[nodiscard]] UnixMillis as_of_ms() const { return as_of_ms_; }

 private:
  UnixMillis as_of_ms_ = 0;
  std::optional<UnixMillis> source_time_;
  Duration read_at_{};
  Duration lost_at_{};
};

enum class CopyPhase : uint8_t {
  kWaiting,    // The source or the target does not serve.
  kCopying,    // The watch has not caught up.
  kSweeping,   // The keys of both clusters are being compared, and the target is mended.
  kFollowing,  // The copy is complete, but for the lag.
};

struct CopyReport {
  CopyPhase phase = CopyPhase::kCopying;
  Duration lag{};
  UnixMillis as_of_ms = 0;
  uint64_t written = 0;  // Puts and deletions since the command began.
  uint64_t deleted = 0;
};

// "following   lag 0.4s   12 written, 3 deleted", without a newline.
[[nodiscard]] std::string CopyLine(const CopyReport& report);

[[nodiscard]] std::string CopyJson(const CopyReport& report);

// The labels that tell the copies of one machine apart, in braces.
[[nodiscard]] std::string CopyLabels(std::string_view prefix, std::string_view target);

// `wall_clock` dates the file, so that an alert can tell when it is no longer written.
[[nodiscard]] std::string CopyMetrics(const CopyReport& report, std::string_view labels,
                                      UnixMillis wall_clock);

}  // namespace kvd::kvctl
